/** Tests `dshctl fetch` and `dshctl clean` on hosts that share nothing. */
import { describe, expect, test } from 'vitest';
import { useLaptop } from '../../fixtures/laptop.ts';

const STORE = '/home/anna/.local/share/dsh-snapshots';
const PROJECT = `cd $(mktemp -d ~/project.XXXX); git init -q
  finish() { job=$(dsh -q --detach=h2 --sh "$1"); dshctl wait $job; }\n`;

describe('dshctl fetch', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, check, getHosts } = useLaptop(['h1', 'h2']);
  const sudo = (host: string, script: string) => getHosts().run(host, script);
  const listSkipped = (stderr: string) => stderr.match(/(?<=skipped )[^:]*/g)?.sort();

  test('works while the job runs, and can be repeated', async () => {
    const script = `echo out >.gitignore
      job=$(dsh --detach=h2 --sh 'echo a >out; echo; until [ -e ~/go ]; do sleep 0.1; done; echo b >>out')
      until dshctl logs $job | grep -q ^; do sleep 0.1; done
      dshctl fetch $job; cat out; dshctl clean --force $job || ssh h2 touch go; dshctl wait $job
      dshctl fetch $job; dshctl fetch $job; cat out; rm out; dshctl fetch $job`;
    expect(await check(PROJECT + script)).toBe('out\na\nout\na\nb\nout');
  });

  test('loses nothing, whatever each side does to a file', async () => {
    const actions = {
      keep: ':',
      touch: 'touch -c $f',
      edit: 'hostname >$f',
      same: 'echo same >$f',
      remove: 'rm -f $f',
    };
    const names = Object.keys(actions);
    const cases = ['old', 'new'].flatMap((base) =>
      names.flatMap((local) =>
        names.map((remote) => ({ base, local, remote, name: `${base}-${local}-${remote}` })),
      ),
    );
    const apply = (side: 'local' | 'remote') =>
      cases.map((each) => `f=${each.name}; ${actions[each[side] as 'keep']}`).join('\n');
    const { stdout, stderr } =
      await run(`${PROJECT} echo old | tee old-{${names.join()}}-{${names.join()}} >&2
      finish '${apply('remote')}'; ${apply('local')}
      dshctl fetch $job >&2; echo $?; dshctl fetch --into ../other $job >&2; echo $?; grep . * ../other/*`);
    const [files, conflicts]: [string[], string[]] = [[], []];
    for (const { base, local, remote, name } of cases) {
      const original = base === 'old' ? 'old' : '';
      const mine = { edit: 'h1', same: 'same', remove: '' }[local] ?? original;
      const result = { edit: 'h2', same: 'same' }[remote];
      const merged = mine === original ? (result ?? mine) : mine;
      if (merged) files.push(`${name}:${merged}`);
      if (result) files.push(`../other/${name}:${result}`);
      if (result && merged !== result) conflicts.push(name);
    }
    expect(stdout).toMatch(/^1\n0\n/);
    expect(stdout.trim().split('\n').slice(2).sort()).toEqual(files.sort());
    expect(listSkipped(stderr)).toEqual(conflicts.sort());
  });

  test('writes nothing through links, in .git, or with special modes', async () => {
    const { stdout, stderr } = await run(`${PROJECT} mkdir ~/outside; echo mine >~/outside/file
      finish 'mkdir -p out .git/hooks .GIT; touch out/new file .git/hooks/a tool; chmod 6755 tool; mkfifo pipe
        ln -s ../outside up; ln -s /etc etc; ln -s .git repository; ln -s $PWD/tool latest'
      ln -s ~/outside out; ln -s ~/outside/file file
      dshctl fetch $job; echo $?; cat ~/outside/*; ls ~/outside; stat -c %a tool; readlink latest`);
    expect(stdout).toBe('latest\ntool\n1\nmine\nfile\n755\ntool\n');
    expect(listSkipped(stderr)?.join(' ')).toBe(
      '.GIT .git etc file out out/new pipe repository up',
    );
  });

  test('obeys the export policy', async () => {
    const { stdout, stderr } =
      await run(`${PROJECT} finish 'mkdir .ssh; touch .ssh/rc .ZSHRC ok; ln -s . .cargo'
      dshctl fetch --into ~ $job`);
    expect(stdout).toBe('ok\n');
    expect(listSkipped(stderr)).toEqual(['.ZSHRC', '.cargo', '.ssh', '.ssh/rc']);
  });

  test('rejects the names that only a malicious node would send', async () => {
    const names = ['../escaped', '.git/hooks/a', '/tmp/escaped', 'a/../../escaped'];
    const value = names.map((name) => ({ name, kind: 'directory', size: 0, version: '' }));
    const { status, stderr } =
      await run(`${PROJECT} echo 'exec ssh "$@"' >rsh; DSH_RSH="sh $PWD/rsh" finish true
      echo '${JSON.stringify({ value })}' >response; echo 'echo dsh-ready; cat response -' >rsh; dshctl fetch $job; status=$?
      echo 'exec ssh "$@"' >rsh; exit $status`);
    expect({ status, skipped: listSkipped(stderr) }).toEqual({ status: 1, skipped: names });
  });

  test('tells an outdated node from other failures by its exit status', async () => {
    const { stderr } =
      await run(`${PROJECT} echo 'exec ssh "$@"' >rsh; DSH_RSH="bash $PWD/rsh" finish true
      echo 'exec ssh "\${@/__handover/__unknown}"' >rsh; dshctl fetch $job
      echo 'echo dsh-ready; echo __handover has crashed >&2; exit 1' >rsh; dshctl fetch $job
      echo 'exec ssh "$@"' >rsh`);
    expect(stderr.trim().split('\n')).toEqual([
      expect.stringMatching(/^dshctl: h2: .*__unknown.*; if its dsh is outdated, run dshctl up$/),
      'dshctl: h2: __handover has crashed',
    ]);
  });

  test.for(['TERM', 'KILL'])('completes after SIG%s', async (signal) => {
    const script = `echo old >large; finish 'head -c 9M /dev/urandom >large; sha256sum large >sum'; mkdir -p ~/slow
      printf '#!/bin/sh\\necho $$ >~/pid; exec /usr/bin/rsync --bwlimit=100 "$@"' >~/slow/rsync; chmod +x ~/slow/rsync
      PATH=~/slow:$PATH dshctl fetch $job >&2 &
      until ls .dsh-fetch-*/files/.large.* >&2; do sleep 0.1; done; kill -${signal} $!; wait; kill $(cat ~/pid) || true
      cat large; dshctl fetch $job >&2; sha256sum -c sum; ls -A | xargs`;
    expect(await check(PROJECT + script)).toBe('old\nlarge: OK\n.git large sum');
  });

  test('survives a full local disk, and needs no space on the node', async ({ onTestFinished }) => {
    await check(`mkdir -p ${STORE}`, 'h2');
    await sudo('h2', `mount -t tmpfs -o size=4m none ${STORE}`);
    onTestFinished(async () => void (await sudo('h2', `umount -l ${STORE}`)));
    await sudo('h1', 'mount -t tmpfs -o size=1m none /mnt');
    const job = await check(
      `cd /mnt; echo old >out; dsh --detach=h2 --sh 'cat /dev/urandom >out; sha256sum out'`,
    );
    const { stdout, stderr } = await run(
      `cd /mnt; dshctl wait ${job}; dshctl fetch ${job}; echo $? $(ls -A) $(cat out)`,
    );
    expect({ stdout, stderr }).toEqual({
      stdout: '1 out old\n',
      stderr: expect.stringMatching(/^dshctl: .*No space left.*\n$/),
    });
    await sudo('h1', 'mount -o remount,size=9m /mnt');
    await check(
      `cd /mnt; dshctl fetch ${job}; dshctl logs ${job} | sha256sum -c; dshctl clean ${job}`,
    );
  });

  test.for([
    ['are next to the project', `finish 'touch ../a'; dshctl fetch $job`, /such as \.\.\/a/],
    ['have no local copy anymore', `finish 'touch a'; dshctl fetch $job; rm a`, /such as a/],
    ['are out of reach', `finish 'mv $(cd ../..; pwd) ~/unmounted'`, /is missing on h2/],
  ] as const)('clean keeps results that %s', async ([, script, message]) => {
    expect(await run(`${PROJECT + script}; dshctl clean $job`)).toMatchObject({
      status: 1,
      stderr: expect.stringMatching(message),
    });
  });

  test('only clean --force deletes unfetched results', async () => {
    await check('dshctl clean --force');
    const job = await check(
      `${PROJECT} finish 'touch fetched'; dshctl fetch $job >&2; echo fetched >.gitignore; finish 'touch kept'; echo $job`,
    );
    expect(await run(`dshctl clean ${job}`)).toMatchObject({
      status: 1,
      stderr: expect.stringContaining('such as kept'),
    });
    expect(await check('dshctl uninstall --force')).toContain(
      `except the results in ${STORE}/jobs`,
    );
    expect(await check(`rm -r /var/tmp/dsh-$UID; ls ${STORE}/jobs/*/project/*`, 'h2')).toBe('kept');
    await getHosts().install('h1', 'anna');
    expect(await check(`dshctl up h2 >&2; dshctl fetch ${job}`)).toBe('kept');
    expect(await check(`${PROJECT} finish true; echo $job`)).toBe(`h2:${Number(job.slice(3)) + 1}`);
    await check('dshctl uninstall');
    for (const host of ['h1', 'h2']) expect(await check('find ~ -name "*dsh*"', host)).toBe('');
  });
});
