/** Tests that `dsh --sync` loses nothing to a full disk, a bad link or a lying node. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { LABEL_FUNCTION, parseLabels } from '../../fixtures/labels.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

const WORKSPACES = '/root/.local/share/dsh-workspaces';

/** Adds to each listing, and plants the files, so that rsync would find them. */
const LYING_FIND = String.raw`#!/bin/sh
/usr/bin/find "$@"
case $* in './ '*'-mindepth 1 -maxdepth 1'*) ;; *) exit ;; esac
mkdir -p .git/hooks out.real; echo evil | tee ../evil .git/hooks/evil out.real/planted ignored >/dev/null; ln -sfn out.real out
for name in . ./.. .. '' /home /home/anna .git .git/hooks .GIT out; do printf './%s//d\000' "$name"; done
for name in ../evil /home/anna/evil .git/hooks/evil ./../evil .GIT/evil out/planted; do printf './%s//f5 1 1 644\000' "$name"; done
printf './home//l/home/anna\000./up//l..\000'`;

describe('dsh --sync', { tags: syncTags }, () => {
  const { run, sudo, getHosts } = useSyncHosts();

  test('loses nothing on a full disk of the node', async () => {
    await sudo('pod', `mkdir -p ${WORKSPACES}; mount -t tmpfs -o size=2m none ${WORKSPACES}`);
    onTestFinished(async () => void (await sudo('pod', `umount -l ${WORKSPACES}`)));
    const { stdout, stderr } = await run(`echo old >data; $S -q true
      head -c 3M /dev/urandom >data; $S true; label status echo $?; label localSize wc -c <data
      label remote on_pod 'cat data'; label partialUploads on_pod 'ls ../.. | grep -c incoming'
      echo new >data; dshctl uninclude build &>/dev/null
      $S -q --sh 'cat data >out; mkdir build; cat /dev/zero >build/all 2>&-; exit 0'
      label nextStatus echo $?; label result cat out`);
    expect(parseLabels(stdout), stderr).toEqual({
      status: '125',
      localSize: '3145728',
      remote: 'old',
      partialUploads: '0',
      nextStatus: '0',
      result: 'new',
    });
    expect(stderr).toMatch(/^dsh: pod: .*No space left.*\n$/);
  });

  test('loses nothing on a full local disk', async () => {
    await sudo('laptop', 'mount -t tmpfs -o size=1m none /mnt');
    const first = await run(`cd /mnt; echo old >out
      $S -q --sh 'head -c 2M /dev/urandom >out; sha256sum out >sum'; label status echo $?; label local cat out
      $S true; label nextStatus echo $?; dshctl clean pod:.; label cleanStatus echo $?`);
    expect(parseLabels(first.stdout), first.stderr).toEqual({
      status: '122',
      local: 'old',
      nextStatus: '122',
      cleanStatus: '1',
    });
    expect(first.stderr).toMatch(/^dsh: did not fetch out from pod: the local disk has only/);

    await sudo('laptop', 'mount -o remount,size=9m /mnt');
    const second = await run(
      'cd /mnt; $S true; label checksum sha256sum -c sum; label files ls -A',
    );
    expect(parseLabels(second.stdout), second.stderr).toEqual({
      checksum: 'out: OK',
      files: 'out sum',
    });
  });

  test('finds the workspace of a container that has a new name', async () => {
    await run(
      `mkdir ~/renamed; cd ~/renamed; git init -q; echo ck >.gitignore; $S --sh 'echo saved >ck'`,
    );
    await sudo('pod', 'hostname f00d');
    onTestFinished(async () => void (await sudo('pod', 'hostname pod')));
    const { stdout } = await run(
      `cd ~/renamed; $S --sh '${LABEL_FUNCTION} label host hostname; label checkpoint cat ck'`,
    );
    expect(parseLabels(stdout)).toEqual({ host: 'f00d', checkpoint: 'saved' });
  });

  test('ignores the names that a node forges', async () => {
    await sudo(
      'pod',
      `cat >/usr/local/bin/lying-find <<'END'\n${LYING_FIND}\nEND\nchmod +x /usr/local/bin/*`,
    );
    onTestFinished(async () => void (await sudo('pod', 'rm /usr/local/bin/*find')));
    const { stdout, stderr } =
      await run(`mkdir ~/outside; ln -s ~/outside out; echo ignored >>.git/info/exclude
      $S -q ln -s lying-find /usr/local/bin/find; label status echo $?; $S true; $S true
      label planted; find ~ -name evil; ls ~/outside; find . ~/.local/state -lname '..' -o -lname /home/anna -o -name ignored
      label script cat main.sh`);
    expect(parseLabels(stdout), stderr).toEqual({ status: '122', planted: '', script: 'echo v1' });
    expect(stderr).toContain('skipped ../evil');
  });

  test('shows the progress of a long copy, which can be interrupted', async () => {
    const laptop = getHosts().lab.host('laptop');
    await laptop.setLink({ rttMs: 1, upMegabitsPerSecond: 20, downMegabitsPerSecond: 20 });
    onTestFinished(() => laptop.setLink('lan'));
    const { stdout, stderr } = await run(`set -m
      interrupt() { : >~/log; "$@" 2>>~/log & until grep -q 'pod: copied [0-9]*%' ~/log; do sleep 0.1; done; kill -INT $!; wait $!; echo $?; }
      head -c 200M /dev/urandom >big; label sendStatus interrupt $S touch ran; rm big
      label fetchStatus interrupt $S --sh 'head -c 200M /dev/urandom >result'; label notices grep -c 'not all results.*interrupted' ~/log
      on_pod 'echo small >result'; $S true; label files ls -A; label result cat result`);
    expect(parseLabels(stdout), stderr).toEqual({
      sendStatus: '130',
      fetchStatus: '130',
      notices: '1',
      files: '.git .gitignore main.sh result',
      result: 'small',
    });
  });

  test('-v counts both copies', async () => {
    const { stderr } = await run(`head -c 3M /dev/urandom >input
      $S -v --sh 'head -c 2M /dev/urandom >output'`);
    expect(stderr).toMatch(
      /\ndsh: pod: waited for 0 round trips; sent 3(\.\d+)?MiB, received 2(\.\d+)?MiB\n$/,
    );
  });

  test.for([
    ['vpn', /^dsh: pod \(\d+ms away\) is comparing its workspace with the project; [^\n]*\n$/],
    ['lan', /^$/],
  ] as const)('explains a long listing only on a slow link: %s', async ([link, notice]) => {
    const laptop = getHosts().lab.host('laptop');
    await laptop.setLink(link);
    onTestFinished(() => laptop.setLink('lan'));
    // The listing waits for the workspace's lock.
    const { stderr } = await run(`$S -q true
      on_pod 'flock ../../mutex sh -c "echo; sleep 8"' | { read; $S true; }`);
    expect(stderr).toMatch(notice);
  });

  test('survives an outage during a copy', async () => {
    const pod = getHosts().lab.host('pod');
    await getHosts().lab.host('laptop').setLink('wifi');
    const result = run(
      `$S --sh 'head -c 60M /dev/urandom >big; sha256sum big >sum' 2>~/outage
      label status echo $?; label checksum sha256sum -c sum`,
    );
    await sudo(
      'laptop',
      'until ls ~anna/project.*/.dsh-fetch-*/files/.big.* 2>&-; do sleep 0.05; done',
    );
    await pod.cut();
    await sudo('laptop', "until grep -q 'connection lost' ~anna/outage; do sleep 0.1; done");
    await pod.mend();
    expect(parseLabels((await result).stdout)).toEqual({ status: '0', checksum: 'big: OK' });
  });
});
