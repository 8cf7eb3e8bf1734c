/** Tests what `--sync` and handovers send and store, and results for which a disk has no room. */
import { beforeAll, describe, expect, test } from 'vitest';
import { parseLabels } from '../../fixtures/labels.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

/** `moved NAME SCRIPT` prints the kilobytes that cross the link meanwhile. */
const FUNCTIONS = `count() { awk '/eth0/ { print $2 + $10 }' /proc/net/dev; }
  moved() { before=$(count); eval "$2" >&2; label $1 echo $((($(count) - before) / 1000)); }
  S='dsh -q --sync -H kepler'
`;

describe('copying', { tags: syncTags }, () => {
  const { run, sudo, getHosts } = useSyncHosts(['kepler']);

  async function measure(script: string): Promise<Record<string, string | undefined>> {
    const { stdout, stderr } = await run(FUNCTIONS + script);
    return { ...parseLabels(stdout), stderr };
  }

  beforeAll(async () => {
    await getHosts().addNodeJs();
    await sudo('laptop', "sed -i '1i Compression no' ~anna/.ssh/config");
    await run('dshctl up --submit-only kepler');
  });

  test.for([
    ['appends to it', 'echo line >>data'],
    ['touches it', 'touch data'],
    ['renames it', 'mv data renamed'],
    ['changes a byte, and makes it executable', 'printf x 1<>data; chmod +x data'],
  ])('20 MiB costs little if either side %s', async ([, change]) => {
    const result = await measure(`head -c 20M /dev/urandom >data; $S true
      describe='stat -c %A *; cksum *'
      moved down '$S --sh "${change}"'; [ ! -e renamed ] || $S mv renamed data
      label afterDown [ "$(sh -c "$describe")" = "$($S --sh "$describe")" ] && echo same
      ${change}; moved up '$S true'
      label afterUp [ "$(sh -c "$describe")" = "$($S --sh "$describe")" ] && echo same`);
    expect(result, result['stderr']).toMatchObject({ afterDown: 'same', afterUp: 'same' });
    expect(Math.max(Number(result['down']), Number(result['up']))).toBeLessThan(300);
  });

  test("a fetch builds on the submitted file, and then on the last fetch's", async () => {
    const result = await measure(`head -c 20M /dev/urandom >data
      first=$(dsh -q --detach=kepler --sh 'echo 1 >>data'); dshctl wait $first; moved one "dshctl fetch $first"
      dshctl wait $(dsh -q --detach=kepler --after $first --sh 'echo 2 >>data'); moved two "dshctl fetch $first"
      label added tail -c 4 dsh-results/*/data`);
    expect(result['added'], result['stderr']).toBe('1 2');
    expect(Math.max(Number(result['one']), Number(result['two']))).toBeLessThan(300);
  });

  test.for([
    ['download', ':', 'head -c 30M /dev/urandom >big'],
    ['upload', 'head -c 30M /dev/urandom >big', ':'],
  ])('an interrupted %s is resumed', async ([, local, remote]) => {
    const { lab } = getHosts();
    await lab.host('laptop').setLink('wifi');
    const result = await measure(`$S true; ${local}; set -m; start=$(count); $S --sh '${remote}' &
      until [ $(($(count) - start)) -gt 20000000 ]; do sleep 0.02; done; kill -9 $!; wait
      label untracked git status --porcelain; moved rest '$S true'
      label contents [ "$(cksum big)" = "$($S cksum big)" ] && echo same; label left ls -A`);
    await lab.host('laptop').setLink('lan');
    expect(result, result['stderr']).toMatchObject({
      untracked: expect.not.stringContaining('dsh'),
      contents: 'same',
      left: '.git .gitignore big main.sh',
    });
    expect(Number(result['rest'])).toBeLessThan(25_000);
  });

  test("snapshots share git's objects, but none of the project's files", async () => {
    const result = await measure(`head -c 2M /dev/urandom >data
      for round in 1 2; do
        echo $round >main.sh; git add .; git -c user.name=a -c user.email=a@example.org commit -qm a
        job=$(dsh -q --detach=kepler --sh 'git status -s; find . -type f -links +1 -size +1k'); dshctl wait $job
      done
      label shared dshctl logs $job`);
    expect(result['shared'], result['stderr']).toMatch(/^(?:\.\/\.git\/objects\/pack\/\S+ ?)+$/);
  });

  test('an unreadable result blocks no later command or handover', async () => {
    const result = await measure(`$S --sh 'mkdir z; chmod 0 z; echo 1 >a'; label other cat a
      $S chmod 700 z; label status echo $?
      dshctl wait $(dsh -q --detach=kepler chmod 0 a)
      label handedOver dshctl logs -f $(dsh -q --detach=kepler cat a)`);
    expect(result, result['stderr']).toMatchObject({ other: '1', status: '0', handedOver: '1' });
  });

  test('many files with their own times take few processes', async () => {
    await sudo(
      'kepler',
      String.raw`printf '#!/bin/sh\necho >>/tmp/touches; exec /usr/bin/touch "$@"' >/usr/local/bin/touch
      chmod 755 /usr/local/bin/touch`,
    );
    const result =
      await measure(`$S true; mkdir d; for at in {1..300}; do touch -d @$((1000000000 + at)) d/$at; done
      label newest $S --sh 'ls -t d | head -2'; label touches ssh kepler wc -l '</tmp/touches'`);
    await sudo('kepler', 'rm /usr/local/bin/touch');
    expect(result['newest'], result['stderr']).toBe('300 299');
    expect(Number(result['touches'])).toBeLessThan(20);
  });

  describe('to the local disks', () => {
    beforeAll(() =>
      sudo(
        'laptop',
        `cd ~anna; install -d -o anna small volume volume/checkpoints
        for each in small volume/checkpoints; do mount -t tmpfs -o size=8m,uid=$(id -u anna) none $each; done`,
      ),
    );

    test.for([
      ['is too large for one', 'cd ~/small', 'head -c 12M /dev/urandom >result', 'result'],
      ['cannot be installed', 'mkdir data; chmod a-w data', 'touch data/result', 'data/result'],
    ])('leaves a result that %s on the node', async ([, setup, command, name]) => {
      const result = await measure(`${setup}; echo old >a; $S --sh '${command}; echo new >a'
        label status echo $?; label other cat a; dshctl clean kepler:.; label cleanStatus echo $?
        $S rm ${name}; label removalStatus echo $?`);
      expect(result).toMatchObject({
        status: '122',
        other: 'new',
        cleanStatus: '1',
        removalStatus: '0',
      });
      expect(result['stderr']).toContain(`did not fetch ${name} from kepler`);
    });

    test('fetches a copy for whose basis there is no room', async () => {
      const result =
        await measure(`cd ~/small; head -c 3M /dev/urandom >first; $S cp -p first second
        label status echo $?; label size wc -c <second; rm first second`);
      expect(result, result['stderr']).toMatchObject({ status: '0', size: '3145728' });
    });

    test('installs results on a second one', async () => {
      const result = await measure(`cd ~/volume
        for text in old new; do $S --sh "echo $text >checkpoints/model; ln -sf model checkpoints/last"; done
        label status echo $?; label model cat checkpoints/last; label files ls -A checkpoints`);
      expect(result, result['stderr']).toMatchObject({
        status: '0',
        model: 'new',
        files: 'last model',
      });
    });
  });

  test("the command that fetches an ignored result uses the first one's remote shell", async () => {
    const result =
      await measure(`printf '#!/bin/bash\\nexec ssh "\${@/#rented/kepler}"' >~/enter; chmod +x ~/enter
      dsh --sync -e ~/enter -H rented --sh 'mkdir build; echo 1 >build/a' 2>../advice
      eval "$(grep -o 'dsh --sync .* true' ../advice)"; label result cat build/a`);
    expect(result['result'], result['stderr']).toBe('1');
  });

  test('works if a link of another account leads to the workspace', async () => {
    await sudo(
      'kepler',
      `install -d -o anna /srv/real; ln -s real /srv/link; chown -h nobody /srv/link
      echo export XDG_DATA_HOME=/srv/link >>~anna/.profile`,
    );
    const result = await measure('label contents $S cat main.sh');
    expect(result['contents'], result['stderr']).toBe('echo v1');
  });
});
