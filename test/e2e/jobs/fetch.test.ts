/** Tests `dshctl fetch` and `dshctl clean` on hosts that share nothing. */
import { describe, expect, test } from 'vitest';
import { listSkipped, PROJECT, STORE } from '../../fixtures/handover-scripts.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { parseLabels } from '../../fixtures/labels.ts';
import { defineUntrustedResultTests } from './fetch/untrusted-results.ts';

describe('dshctl fetch', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  const { run, check, getHosts } = useLaptop(['h1', 'h2']);
  const sudo = (host: string, script: string) => getHosts().run(host, script);

  test('works while the job runs, and can be repeated', async () => {
    const script = `start 'echo a >out; echo; until [ -e ~/go ]; do sleep 0.1; done; echo b >>out'; await_line ^
      label running dshctl fetch $job; label partial cat $R/out; dshctl clean --force $job || ssh h2 touch go; dshctl wait $job
      label finished dshctl fetch $job; rm -r dsh-results; mkdir sub; cd sub; label inSubdirectory dshctl fetch $job; cd ..
      label complete cat $R/out; label gitStatus git status -s; label project pwd; label directory echo $R`;
    const { project, directory, ...values } = parseLabels(await check(PROJECT + script));
    expect(`${project}/${directory}`).toMatch(/^\/home\/anna\/project\.\w+\/dsh-results\/h2-\d+$/);
    expect(values).toEqual({
      running: `${directory} (1 file, 2B, unfinished)`,
      partial: 'a',
      finished: `${directory} (1 file, 4B)`,
      inSubdirectory: `${project}/${directory} (1 file, 4B)`,
      complete: 'a\nb',
      gitStatus: '',
    });
  });

  test('never changes the project, whatever each side does to a file', async () => {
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
    const outcomes = cases.map(({ base, local, remote, name }) => ({
      name,
      mine: { edit: 'h1', same: 'same', remove: '' }[local] ?? (base === 'old' ? 'old' : ''),
      result: { edit: 'h2', same: 'same' }[remote],
    }));
    const apply = (side: 'local' | 'remote') =>
      cases.map((each) => `f=${each.name}; ${actions[each[side] as 'keep']}`).join('\n');
    const list = (side: 'mine' | 'result') =>
      outcomes.flatMap((each) => (each[side] ? `${each.name}:${each[side]}` : [])).sort();
    const read = async (directory: string) =>
      (await check(`cd ${directory}; grep -d skip . *`)).split('\n').sort();

    const project =
      await check(`${PROJECT} echo old | tee old-{${names.join()}}-{${names.join()}} >&2
      finish '${apply('remote')}'; ${apply('local')}
      dshctl fetch $job >&2; dshctl clean $job >&2; pwd`);
    expect(await read(project)).toEqual(list('mine'));
    expect(await read(`${project}/dsh-results/*`)).toEqual(list('result'));
  });

  test('does not overwrite a result that the user has changed', async () => {
    const { stdout, stderr } =
      await run(`${PROJECT} finish 'echo 1 | tee a b'; dshctl fetch $job >&2
      echo mine >$R/a; dshctl clean $job; label cleanStatus echo $?; on_node 'echo 2 | tee a >b'
      dshctl fetch $job; label conflictStatus echo $?; label kept cat $R/*
      mv $R/a mine; dshctl fetch $job >&2; label nextStatus echo $?; label fetched cat $R/*`);
    expect(parseLabels(stdout), stderr).toEqual({
      cleanStatus: '1',
      conflictStatus: '1',
      kept: 'mine\n1',
      nextStatus: '0',
      fetched: '2\n2',
    });
    expect(stderr).toMatch(
      /\/a has changed since it was fetched.*\n.*conflict in a: .*\n.*move your files out of dsh-results/,
    );
  });

  test('leaves a database that a job has resumed apart from the old journal', async () => {
    const study = `import os, sqlite3, sys
db = sqlite3.connect('study.db'); db.execute('pragma journal_mode=wal'); db.execute('create table if not exists t(x)')
for row in range(int(sys.argv[1])): db.execute('insert into t values(?)', (row,)); db.commit()
os._exit(0) if sys.argv[2:] else db.close()`;
    const { stdout, stderr } =
      await run(`set -e; ${PROJECT} echo "${study}" >study.py; python3 study.py 10 killed
      finish 'python3 study.py 90'; dshctl fetch $job >&2
      count() { sqlite3 $1/study.db 'select count(*) from t'; }; label projectRows count .; label resultRows count $R`);
    expect(parseLabels(stdout), stderr).toEqual({ projectRows: '10', resultRows: '100' });
    expect(stderr).toMatch(/has removed .*study.db-wal.*, but your project is unchanged/);
  });

  test("keeps its ignore file in a directory of the user's", async () => {
    const { stdout, stderr } = await run(`${PROJECT} mkdir runs; finish 'touch model .gitignore'
      dshctl fetch --into runs $job >&2; label status echo $?; label files ls runs/*; label gitStatus git status -s`);
    expect({ ...parseLabels(stdout), skipped: listSkipped(stderr) }).toEqual({
      status: '1',
      files: 'model',
      gitStatus: '',
      skipped: ['.gitignore'],
    });
  });

  test('takes a stale SQLite journal out of the results, and keeps it', async () => {
    const study = `import os, sqlite3, time
db = sqlite3.connect('study.db'); db.execute('pragma journal_mode=wal'); db.execute('create table t(x)')
for row in range(100):
    db.execute('insert into t values(?)', (row,)); db.commit()
    if row == 9: print(flush=True)
    while row == 9 and not os.path.exists('/home/anna/resume'): time.sleep(0.1)
db.close()`;
    const { stdout, stderr } = await run(`set -e; ${PROJECT} echo "${study}" >study.py
      start 'python3 study.py'; await_line ^
      dshctl fetch $job >&2; ssh h2 touch resume; dshctl wait $job; dshctl fetch $job >&2
      label job echo $job; cd $R; label files ls; label rows sqlite3 study.db 'select count(*) from t'`);
    const { job, ...results } = parseLabels(stdout);
    expect(results, stderr).toEqual({ files: 'study.db', rows: '100' });

    const trash = /moved .*study.db-wal.* to (.*)/.exec(stderr)![1]!;
    expect(await check(`dshctl clean ${job}`)).toMatch(
      `kept the files that ${job} has removed or made smaller, in ${trash} `,
    );
    expect((await run('dshctl clean')).stdout).toContain(trash);
    expect(await check(`ls ${trash}`)).toBe('study.db-shm\nstudy.db-wal');
    await check(`dshctl clean --force ${job}; test ! -e $(dirname ${trash})`);
  });

  test('removes only what it has created, from any filesystem', async ({ onTestFinished }) => {
    await sudo('h1', 'mount -t tmpfs none /media');
    onTestFinished(async () => void (await sudo('h1', 'umount -l /media')));
    const { stdout, stderr } =
      await run(`set -e; ${PROJECT} mkdir /media/app; cd /media/app; echo a >sent
      finish 'mkdir d; echo a | tee edited d/new; echo b >sent'; dshctl fetch $job >&2; echo b | tee $R/edited >$R/own
      on_node 'rm -r *; echo a >sent'; dshctl clean $job || dshctl fetch $job >&2; label results; (cd $R; grep -r . * | sort)
      for text in b c; do on_node "mkdir d; echo $text >d/new"; dshctl fetch $job; on_node 'rm -r d'; dshctl fetch $job; done >&2
      cd ~/.local/state/dsh/handovers/$job/removed; label removed; grep -r . | sort`);
    expect(parseLabels(stdout), stderr).toEqual({
      results: 'edited:b\nown:b',
      removed: 'd/new:a\nsent:b\n~2~/d/new:b\n~3~/d/new:c',
    });
    expect(stderr).toMatch(/such as the removal of .*kept edited, which/s);
  });

  test.for([
    ['an unreadable directory', 'chmod 0 d', /skipped d: .*unreadable/],
    ['a directory that cannot be searched', 'chmod 400 d', /skipped d: .*unreadable/],
    ['an unreadable snapshot', 'chmod 0 .', /is unreadable on h2/],
    ['a renamed snapshot', 'mv $PWD ../other', /is missing on h2/],
    ['an unreadable file', 'chmod 0 d/a', /skipped d\/a: .*unreadable/],
  ] as const)('removes nothing after %s', async ([, script, message]) => {
    const { stdout, stderr } =
      await run(`${PROJECT} finish 'mkdir d; touch d/a d/b'; dshctl fetch $job >&2
      on_node '${script}'; dshctl fetch $job >&2; label fetchStatus echo $?; label files ls $R/d
      dshctl clean $job; label cleanStatus echo $?`);
    expect({ ...parseLabels(stdout), stderr }).toEqual({
      fetchStatus: '1',
      files: 'a\nb',
      cleanStatus: '1',
      stderr: expect.stringMatching(message),
    });
  });

  test('skips only the names that rsync cannot fetch', async () => {
    const { stdout, stderr } =
      await run(String.raw`${PROJECT} finish 'echo 1 >a'; dshctl fetch $job >&2
      on_node 'echo 2 | tee a "a\[1]" "a[1]" >"a\b"'; dshctl fetch $job >&2; label status echo $?
      dshctl clean $job; cd $R; label results grep . *`);
    expect(parseLabels(stdout), stderr).toEqual({ status: '1', results: 'a:2\na[1]:2\na\\b:2' });
    expect(listSkipped(stderr)).toEqual(['a\\[1]']);
  });

  test('never mixes two runs, and fetches several jobs', async () => {
    const { stdout, stderr } =
      await run(`${PROJECT} echo out/ >.gitignore; mkdir out; echo 0 >out/config
      for n in 1 2; do finish "echo $n | tee out/config out/step-$n" --include out; jobs="$jobs $job"; done
      dshctl fetch h2:999 $jobs >&2; label fetchStatus echo $?; label project cat out/*
      set -- $jobs; label first cat dsh-results/\${1/:/-}/out/*; label second cat dsh-results/\${2/:/-}/out/*
      dshctl clean $jobs >&2; label cleanStatus echo $?`);
    expect(parseLabels(stdout), stderr).toEqual({
      fetchStatus: '1',
      project: '0',
      first: '1\n1',
      second: '2\n2',
      cleanStatus: '0',
    });
    expect(stderr).toMatch(/h2:999 has no snapshot/);
  });

  test('remembers --into, and avoids a name that is taken', async () => {
    const script = `finish 'echo 1 >a'; name=\${job/:/-}; mkdir -p ~/runs/$name; echo other >~/runs/$name/a
      dshctl fetch --into ~/runs $job >&2; on_node 'echo 2 >a'; dshctl fetch $job >&2; dshctl fetch --into ../runs $job >&2
      dshctl clean $job >&2; label projectFiles ls -A; label runCount; ls -A ~/runs | wc -l
      label existing cat ~/runs/$name/a; label fetched cat ~/runs/$name.2/a`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      projectFiles: '.git',
      runCount: '2',
      existing: 'other',
      fetched: '2',
    });
  });

  test('follows no link that has taken the place of its directory', async () => {
    const script = `finish 'touch model'; dshctl fetch $job >&2; rm -r $R; ln -s .. $R; dshctl fetch $job >&2; ls . $R.2 | xargs`;
    expect(await check(PROJECT + script)).toMatch(
      /^\.: dsh-results dsh-results\/h2-\d+\.2: model$/,
    );
  });

  test("adds nothing to another job's directory that has got its name", async () => {
    const script = `finish 'touch step-1'; first=$job; name=$R; finish 'touch step-2'; dshctl fetch $first $job >&2
      rm -r $name; mv $R $name; dshctl fetch $first >&2; label renamed ls $name; label fetched ls $name.2`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      renamed: 'step-2',
      fetched: 'step-1',
    });
  });

  test('keeps no outdated result under the name of a skipped link', async () => {
    const script = `finish 'touch a model; ln -s a latest'; dshctl fetch $job >&2
      on_node 'ln -sf /tmp/model; ln -sf /tmp/model latest'; dshctl fetch $job >&2 || ! dshctl clean $job >&2
      label results ls $R; label removed ls ~/.local/state/dsh/handovers/$job/removed`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({ results: 'a', removed: 'model' });
  });

  test('only mentions a link to a log in a cache, as wandb makes one', async () => {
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
    const { stdout, stderr } = await run(`${PROJECT} dshctl fetch ${job}; label fetchStatus echo $?
      touch b; dsh -q --detach=h2 true; label submitStatus echo $?`);
    expect({ ...parseLabels(stdout), stderr }).toMatchObject({
      fetchStatus: '1',
      submitStatus: '125',
      stderr: expect.stringMatching(
        /^(?:dsh(?:ctl)?: the transfer with h2 failed: .*code 11.*\n){2}$/,
      ),
    });
  });

  defineUntrustedResultTests(run);

  test('tells a node with another protocol from one that has failed', async () => {
    const { stderr } =
      await run(`${PROJECT} echo 'exec ssh "$@"' >rsh; DSH_RSH="bash $PWD/rsh" finish true
      for protocol in 0 999; do
        printf 'echo dsh-ready; echo %q' '{"protocol":'$protocol',"dsh":"9.9.9"}' >rsh; dshctl fetch $job
      done
      echo 'echo dsh-ready; echo __handover has crashed >&2; exit 1' >rsh; dshctl fetch $job
      echo 'exec ssh "$@"' >rsh`);
    expect(stderr.trim().split('\n')).toEqual([
      expect.stringMatching(/^dshctl: h2: its dsh is older .* dshctl up -e 'bash \S+' h2$/),
      expect.stringMatching(/^dshctl: h2: its dsh, 9\.9\.9, is newer .*; install that version on/),
      'dshctl: h2: __handover has crashed',
    ]);
  });

  test.for(['TERM', 'KILL'])('completes after SIG%s', async (signal) => {
    const script = `finish 'echo old >large'; dshctl fetch $job >&2; on_node 'head -c 9M /dev/urandom >large; sha256sum large >sum'
      cd $R; mkdir -p ~/slow
      printf '#!/bin/sh\\necho $$ >~/pid; exec /usr/bin/rsync --bwlimit=100 "$@"' >~/slow/rsync; chmod +x ~/slow/rsync
      PATH=~/slow:$PATH dshctl fetch $job >&2 &
      until ls .dsh-fetch-*/files/.large.* >&2; do sleep 0.1; done; kill -${signal} $!; wait; kill $(cat ~/pid) || true
      label interrupted cat large; dshctl fetch $job >&2; label checksum sha256sum -c sum; label files; ls -A | xargs`;
    expect(parseLabels(await check(PROJECT + script))).toEqual({
      interrupted: 'old',
      checksum: 'large: OK',
      files: '.dsh large sum',
    });
  });

  test('survives a full local disk, and needs no space on the node', async ({ onTestFinished }) => {
    // A tmpfs is accepted only as an explicit choice.
    await check(`mkdir -p ${STORE}; echo 'export XDG_DATA_HOME=~/.local/share' >>.profile`, 'h2');
    onTestFinished(async () => void (await check('sed -i /XDG_DATA_HOME/d .profile', 'h2')));
    await sudo('h2', `mount -t tmpfs -o size=4m none ${STORE}`);
    onTestFinished(async () => void (await sudo('h2', `umount -l ${STORE}`)));
    await sudo('h1', 'mount -t tmpfs -o size=1m none /mnt');
    const job = await check(
      `cd /mnt; echo old >out; dsh --detach=h2 --sh 'cat /dev/urandom >out; sha256sum out'`,
    );
    const { stdout, stderr } = await run(
      `cd /mnt; dshctl wait ${job}; dshctl fetch ${job}; label status echo $?
      label results ls -A dsh-results/*; label local cat out`,
    );
    expect({ ...parseLabels(stdout), stderr }).toEqual({
      status: '1',
      results: '',
      local: 'old',
      stderr: expect.stringMatching(/^dshctl: .*No space left.*\n$/),
    });
    await sudo('h1', 'mount -o remount,size=9m /mnt');
    await check(
      `cd /mnt; dshctl fetch ${job}; cd dsh-results/*; dshctl logs ${job} | sha256sum -c; dshctl clean ${job}`,
    );
  });

  test.for([
    ['are next to the project', `finish 'touch ../a'; dshctl fetch $job`, /such as \.\.\/a/],
    ['have no local copy anymore', `finish 'touch a'; dshctl fetch $job; mv $R/a .`, /such as a/],
    [
      'are stashed',
      `git='git -c user.name=a -c user.email=a@b'; touch a; git add a; $git commit -qm a; echo mine >a
      finish "$git stash; $git stash pop"; dshctl fetch $job && dshctl clean $job || exit 2
      finish "$git stash; git gc"; dshctl fetch $job`,
      /has made commits.*clean --force/,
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
    expect(await check(`dshctl up h2 >&2; dshctl fetch ${job}`)).toMatch(
      /\(1 file, 0B, outcome unknown\)$/,
    );
    expect(await check(`${PROJECT} finish true; echo $job`)).toBe(`h2:${Number(job.slice(3)) + 1}`);
    // The records of projects stay, because they hold the user's decisions.
    await check('dshctl uninstall; cd .local/state; rm -r dsh/projects; rmdir dsh');
    const listLeftovers =
      'find ~ -name "*dsh*" ! -name dsh-results ! -name .dsh ! -path "*/.git/dsh.$UID"';
    for (const host of ['h1', 'h2']) expect(await check(listLeftovers, host)).toBe('');
  });
});
