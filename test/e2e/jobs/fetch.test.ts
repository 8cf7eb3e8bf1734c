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
    const outcomes = cases.map(({ base, local, remote, name }) => {
      const original = base === 'old' ? 'old' : '';
      const mine = { edit: 'h1', same: 'same', remove: '' }[local] ?? original;
      const result = { edit: 'h2', same: 'same' }[remote];
      return { name, mine, result, merged: mine === original ? (result ?? mine) : mine };
    });
    const conflicts = outcomes.filter(({ result, merged }) => result && merged !== result);
    const apply = (side: 'local' | 'remote') =>
      cases.map((each) => `f=${each.name}; ${actions[each[side] as 'keep']}`).join('\n');
    const list = (side: 'mine' | 'result' | 'merged') =>
      outcomes.flatMap((each) => (each[side] ? `${each.name}:${each[side]}` : [])).sort();
    const read = async (directory: string) =>
      (await check(`cd ${directory}; grep . *`)).split('\n').sort();

    const { stdout, stderr } =
      await run(`${PROJECT} echo old | tee old-{${names.join()}}-{${names.join()}} >&2
      finish '${apply('remote')}'; ${apply('local')}
      dshctl fetch $job; echo $? $job $PWD`);
    const [status, job, project] = stdout.trim().split(' ');
    expect(status).toBe('1');
    const named = /conflict in (.*): /.exec(stderr)![1]!.split(', ');
    expect(named.sort()).toEqual(conflicts.map(({ name }) => name).sort());
    expect(await read(project!)).toEqual(list('mine'));

    const command = /run: (dshctl fetch --into (\S+) .*)/.exec(stderr)!;
    await check(command[1]!);
    expect(await read(command[2]!)).toEqual(list('result'));

    // The user gives way, and restores each conflicting file to what was submitted.
    const undo = conflicts.map(({ name }) =>
      name.startsWith('old') ? `echo old >${name}` : `rm ${name}`,
    );
    await check(`cd ${project}; ${undo.join('; ')}; dshctl fetch ${job}; dshctl clean ${job}`);
    for (const each of conflicts) each.merged = each.result!;
    expect(await read(project!)).toEqual(list('merged'));
  });

  test('takes a stale SQLite journal out of the project, and keeps it', async () => {
    const study = `import os, sqlite3, time
db = sqlite3.connect('study.db'); db.execute('pragma journal_mode=wal'); db.execute('create table t(x)')
for row in range(100):
    db.execute('insert into t values(?)', (row,)); db.commit()
    if row == 9: print(flush=True)
    while row == 9 and not os.path.exists('/home/anna/resume'): time.sleep(0.1)
db.close()`;
    const { stdout, stderr } = await run(`set -e; ${PROJECT} echo "${study}" >study.py
      job=$(dsh -q --detach=h2 python3 study.py); until dshctl logs $job | grep -q ^; do sleep 0.1; done
      dshctl fetch $job >&2; ssh h2 touch resume; dshctl wait $job; dshctl fetch $job >&2
      echo $job; ls; sqlite3 study.db 'select count(*) from t'`);
    const [job, ...lines] = stdout.trim().split('\n');
    expect(lines, stderr).toEqual(['study.db', 'study.py', '100']);

    const trash = /moved .*study.db-wal.* to (.*)/.exec(stderr)![1]!;
    expect(await check(`dshctl clean ${job}`)).toMatch(
      `kept the files that ${job} has removed, in ${trash} `,
    );
    expect((await run('dshctl clean')).stdout).toContain(trash);
    expect(await check(`ls ${trash}`)).toBe('study.db-shm\nstudy.db-wal');
    await check(`dshctl clean --force ${job}; test ! -e $(dirname ${trash})`);
  });

  test('removes only what it has created, from any filesystem', async ({ onTestFinished }) => {
    await sudo('h1', 'mount -t tmpfs none /media');
    onTestFinished(async () => void (await sudo('h1', 'umount -l /media')));
    const { stdout, stderr } =
      await run(`set -e; ${PROJECT} mkdir /media/app; cd /media/app; git init -q; echo own >.gitignore
      echo a | tee sent own >&2; finish 'mkdir d; echo a | tee own edited d/new; echo b >sent'
      dshctl fetch $job >&2; echo b >edited; rerun() { ssh h2 "cd ${STORE}/jobs/*/project/app; $1"; }
      rerun 'rm -r *'; dshctl clean $job || dshctl fetch $job; grep -r . *
      for text in b c; do rerun "mkdir d; echo $text >d/new"; dshctl fetch $job >&2; rerun 'rm -r d'; dshctl fetch $job; done
      cd ~/.local/state/dsh/handovers/$job/removed; grep -r . | sort`);
    expect(stdout, stderr).toBe('edited:b\nown:a\nsent:b\nd/new:a\n~2~/d/new:b\n~3~/d/new:c\n');
    expect(stderr).toMatch(/such as the removal of .*kept edited, which/s);
  });

  test.for([
    ['an unreadable directory', 'chmod 0 d', /skipped d: .*unreadable/],
    ['a directory that cannot be searched', 'chmod 400 d', /skipped d: .*unreadable/],
    ['an unreadable snapshot', 'chmod 0 .', /is unreadable on h2/],
    ['a renamed snapshot', 'mv $PWD ../other', /is missing on h2/],
    ['an unreadable file', 'rm d/a; echo >d/b; touch c; chmod 0 c', /transfer .*Permission denied/],
  ] as const)('removes nothing after %s', async ([, script, message]) => {
    const { stdout, stderr } =
      await run(`${PROJECT} finish 'mkdir d; touch d/a d/b'; dshctl fetch $job >&2
      ssh h2 "cd ${STORE}/jobs/*/project/\${PWD##*/}; "'${script}'
      dshctl fetch $job; echo $? d/* $(wc -c <d/b); dshctl clean $job; echo $?`);
    expect({ stdout, stderr }).toEqual({
      stdout: '1 d/a d/b 0\n1\n',
      stderr: expect.stringMatching(message),
    });
  });

  test('never mixes two runs, and fetches several jobs', async () => {
    const { stdout, stderr } = await run(`${PROJECT} echo out/ >.gitignore
      for n in 1 2; do finish "mkdir -p out; echo $n | tee out/config out/step-$n"; jobs="$jobs $job"; done
      dshctl fetch $jobs h2:999 >&2; echo $? $(cat out/*)
      dshctl fetch --into runs $jobs >&2; echo $? $(for job in $jobs; do cat runs/\${job/:/-}/out/*; done)
      dshctl clean $jobs >&2; echo $?`);
    expect(stdout, stderr).toBe('1 1 1\n0 1 1 2 2\n0\n');
    expect(stderr).toMatch(
      /conflict in out\/config: .*\n.*fetched nothing .*\n.*h2:999 has no snapshot/,
    );
  });

  test("does not take another run's file for its own", async () => {
    const { stdout, stderr } = await run(`${PROJECT} echo out/ >.gitignore
      for n in 1 2; do first=$job; finish "mkdir -p out; echo $n | tee out/config out/step-$n"; done
      dshctl fetch $first >&2; rm out/*; dshctl fetch $job >&2; dshctl clean $job >&2
      dshctl fetch $first; echo $? $(cat out/*); touch out/step-1; dshctl clean $first; echo $?`);
    expect(stdout, stderr).toBe('1 2 2\n1\n');
  });

  test('changes no file that two jobs have delivered', async () => {
    const { stdout, stderr } =
      await run(`${PROJECT} finish 'echo a | tee edited removed'; first=$job
      snapshot=$(ssh h2 "echo ${STORE}/jobs/*/project/\${PWD##*/}"); finish 'echo a | tee edited removed'
      dshctl fetch $first $job >&2; dshctl clean $job >&2
      ssh h2 rm $snapshot/removed; dshctl fetch $first; echo $?
      ssh h2 "echo b >$snapshot/edited"; dshctl fetch $first; echo $? $(cat edited removed)`);
    expect(stdout, stderr).toBe('0\n1 a a\n');
  });

  test("names the submitted files whose local copy is not the job's", async () => {
    const { stderr } = await run(`${PROJECT} echo a | tee rewritten removed
      finish 'echo a >rewritten; echo b >removed'; echo mine >rewritten; dshctl fetch $job
      ssh h2 "rm ${STORE}/jobs/*/project/\${PWD##*/}/removed"; dshctl fetch $job`);
    expect(stderr).toMatch(/has rewritten rewritten without .*\n.*has removed removed; /);
  });

  test('only mentions a link that leaves the project', async () => {
    const script = `finish 'touch result; ln -s ~/.cache/core.log debug.log'; dshctl fetch $job && dshctl clean $job`;
    const { status, stderr } = await run(PROJECT + script);
    expect({ status, skipped: listSkipped(stderr) }).toEqual({ status: 0, skipped: ['debug.log'] });
  });

  test('reports a failure of the remote rsync that only its exit status shows', async ({
    onTestFinished,
  }) => {
    const job = await check(`${PROJECT} finish 'touch a'; echo $job`);
    await sudo(
      'h2',
      `printf '#!/bin/sh\\n/usr/bin/rsync "$@"; exit 11' | install /dev/stdin /usr/local/bin/rsync`,
    );
    onTestFinished(async () => void (await sudo('h2', 'rm /usr/local/bin/rsync')));
    expect(
      await run(
        `${PROJECT} dshctl fetch ${job}; echo $?; touch b; dsh -q --detach=h2 true; echo $?`,
      ),
    ).toMatchObject({
      stdout: expect.stringMatching(/1\n125\n$/),
      stderr: expect.stringMatching(
        /^(?:dsh(?:ctl)?: the transfer with h2 failed: .*code 11.*\n){2}$/,
      ),
    });
  });

  test('writes nothing through links, in .git, or with special modes', async () => {
    const { stdout, stderr } = await run(`${PROJECT} mkdir ~/outside; echo mine >~/outside/file
      finish 'mkdir -p out/.git/hooks .GIT; touch out/new file out/.git/hooks/a .git/a tool; chmod 6755 tool; mkfifo pipe
        ln -s ../outside up; ln -s /etc etc; ln -s .git repository; ln -s $PWD/tool latest'
      ln -s ~/outside out; ln -s ~/outside/file file; dshctl fetch $job; echo $?; rm out file
      dshctl fetch $job >/dev/null; echo $?; cat ~/outside/*; ls -A ~/outside/* out/* .git/a; stat -c %a tool; readlink latest`);
    expect(stdout).toBe('1\n1\nmine\n/home/anna/outside/file\nout/new\n755\ntool\n');
    expect(stderr).toContain('conflict in out, out/new: the local link out is in its way');
    expect(listSkipped(stderr)?.join(' ')).toBe('.GIT etc out/.git pipe repository up');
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
    const value = ['.', ...names].map((name) => ({
      name,
      kind: 'directory',
      size: 0,
      version: '',
    }));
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
    [
      'are stashed',
      `git='git -c user.name=a -c user.email=a@b'; touch a; git add a; $git commit -qm a; echo mine >a
      finish "$git stash; $git stash pop"; dshctl fetch $job && dshctl clean $job || exit 2
      finish "$git stash; git gc"; dshctl fetch $job`,
      /such as \.git\/.*stash/,
    ],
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
