/** Tests that a recipe gets make's result even if it does something that a remote node cannot. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ScenarioLab, ScriptOptions } from '../../../fixtures/scenario-lab.ts';

/**
 * `build SCRIPT` runs a recipe that starts on h2, and ends by printing the name of its host. Each call
 * uses another program name, which an earlier rerun has not pinned to h1. `again` repeats it.
 */
const functions = String.raw`export own=/opt/$(basename $PWD)
  again() { dsh-make -sB </dev/null 2>&1; }
  build() {
    job=./$(mktemp jobXXXXXX | tr 0-9 a-j); echo "target: ; @$job" >Makefile
    printf '#!/bin/sh\ni=0; while [ $i -lt 60000 ]; do i=$((i+1)); done\n' >$job; chmod +x $job; again
    printf '#!/bin/sh\n%s\nhostname\n' "$1" >$job; again
  }`;
const rerunNotice = /^dsh: h2: remote commands may not (change|read) \S+; rerunning it locally$/gm;
const separateAgent = 'export DSH_AGENT=$(mktemp -d)/agent DSH_AGENT_IDLE=5';
const setup = 'own=/opt/$(basename $PWD); mkdir $own; echo old >$own/file; chown -R $user: $own';

/** Defines the tests. */
export default function testLocalReruns(lab: ScenarioLab): void {
  /** Runs a script, and abbreviates each `rerunNotice` in its output to RERUN. */
  async function run(script: string, options?: ScriptOptions): Promise<string> {
    const output = await lab.runThroughDsh(`${functions}\n${script}`, { setup, ...options });
    return output.replaceAll(rerunNotice, 'RERUN');
  }
  beforeAll(() => lab.runAsRoot('h1', 'dshctl drain h1'));
  afterAll(() => lab.runAsRoot('h1', 'dshctl resume h1'));

  test.for([
    ['echo new >$own/new', 'cat $own/new', 'new'],
    [': >$own/file', 'wc -c <$own/file', '0'],
    ['echo new >>$own/file', 'cat $own/file', 'old\nnew'],
    ['[ -w $own ] && rm $own/file', 'ls $own | wc -l', '0'],
    ['chmod 600 $own/file', 'stat -c %a $own/file', '600'],
    [
      `python3 -c "import mmap, os; mmap.mmap(os.open(\\"$own/file\\", 2), 0)[0] = 79"`,
      'cat $own/file',
      'Old',
    ],
    ['echo new >~/.xprofile', 'cat ~/.xprofile; rm ~/.xprofile', 'new'],
  ])('reruns a recipe that ignores the failure of %s', async ([change, check, expected]) => {
    const script = `build 'echo start; echo once >>target; ${change} || echo failed'; cat target; ${check}`;
    expect(await run(script)).toBe(`start\nRERUN\nh1\nonce\n${expected}\n`);
  });

  test('reruns concurrent recipes once each', async () => {
    const script = `build :; echo "1 2 3 4 5 6: ; @$job \\$@" >Makefile
      echo 'echo $1 >>$1; cp $1 $own' >>$job; sed -i /hostname/d $job; dsh-make -j6 1 2 3 4 5 6 2>&1; cat $own/?`;
    expect(await run(script)).toBe(`h2\n${'RERUN\n'.repeat(6)}1\n2\n3\n4\n5\n6\n`);
  });

  test('attributes a rerun, and its failure, to the node of the last attempt', async () => {
    const script = `again() { dsh-make -sB --dsh-trace=trace </dev/null 2>&1; }
      build 'touch $own/new; exit 3'; grep -oE '"(h2|local|pinned)"' trace`;
    expect(await run(script)).toMatch(/^RERUN\nmake: .* Error 3\n"local"\n"pinned"\n$/);
  });

  test('names DSH_LOCAL if a refused read comes too late for a rerun', async () => {
    const script = `echo | tee log >~/.pgpass; build 'echo >>log; cat ~/.pgpass 2>&-'; rm ~/.pgpass`;
    expect(await run(script)).toMatch(/may not read \S+pgpass; set DSH_LOCAL=1 for the recipe/);
  });

  test('reruns a recipe that reads a secret, and pins it', async () => {
    const script = `echo secret >~/.pgpass; build 'cat ~/.pgpass 2>&-'; rm ~/.pgpass; again`;
    expect(await run(script)).toBe('RERUN\nsecret\nh1\nh1\n');
  });

  test('restores the files of an earlier build first', async () => {
    const script = `echo 1 | tee target moved >removed; touch -d @1000 stamp
      build 'n=$(cat target); echo $((n+1)) >target; sed -i s/1/11/ moved; rm removed
        stat -c %Y stamp >time; touch stamp; cp target $own'; cat $own/target moved time`;
    expect(await run(script)).toBe('RERUN\nh1\n2\n11\n1000\n');
  });

  test('removes nothing if one of the files cannot be removed', async () => {
    const script = `echo old >source.txt
      build 'sed -i s/old/new/ source.txt; mkdir d; touch d/f; chmod 555 d; touch $own/new'
      chmod 755 d; cat source.txt`;
    expect(await run(script)).toMatch(/d\/f cannot be rolled back \(EACCES\)[^]*\nnew\n$/);
  });

  test('removes nothing if a backup does not fit on the disk', async () => {
    const script = `${separateAgent}; seq 30000 >disk/file
      build 'echo new >disk/file; seq 30000 >disk/other; touch $own/new'
      ls -A disk; cat disk/file`;
    const output = await run(script, {
      setup: `${setup}; mkdir disk; mount -t tmpfs -o size=256k tmpfs disk`,
    });
    expect(output).toMatch(/file cannot be rolled back \(ENOSPC\)[^]*\nfile\nother\nnew\n$/);
  });

  test.for(['', 'dsh -H h2'])('keeps a lock file that another process holds %s', async (prefix) => {
    const wait = (name: string) => `until [ -e ${name} ]; do sleep 0.1; done`;
    const script = `(${wait('lock')}; ${prefix} flock lock sh -c 'touch held; ${wait('over')}') &
      build 'flock lock true; ${wait('held')}; touch $own/new'; touch over; wait`;
    expect(await run(script)).toMatch(/because another process is using \S+\/lock;/);
  });

  test.for([
    ['flock lock true', 'taken a lock'],
    ['bash -c ": </dev/tcp/h1/9" 2>&-', 'made a network connection'],
  ])('says that a rerun repeats %s', async ([command, effect]) => {
    expect(await run(`build '${command}; touch $own/new'`)).toMatch(
      new RegExp(`^dsh: h2: .*; rerunning it locally, although it had ${effect}\nh1\n$`),
    );
  });

  test('gives a recipe the inherited pipes, and a placeholder for a file', async () => {
    const script = `build 'cat <&5; flock 6 2>&- || echo failed' 5< <(echo a) 6>lock`;
    expect(await run(script)).toMatch(/^dsh: .* cannot use descriptor 6 .*\na\nfailed\nh2\n$/);
  });

  test('reruns a recipe only if it has not written to an inherited pipe', async () => {
    const script = `{ build 'touch $own/a'; build 'echo once >&5; until [ -s log ]; do sleep 0.1; done; touch $own/b'
      } 5> >(cat >log); cat log`;
    expect(await run(script)).toMatch(
      /^RERUN\nh1\n[^]*written to an inherited descriptor.*\nmake: .*\nonce\n$/,
    );
  });

  test("keeps a file that make's caller has open for writing", async () => {
    const script = `exec 7>>log; build 'echo new >log; touch $own/new'; echo later >&7; cat log`;
    expect(await run(script)).toMatch(/is using \S+log;[^]*\nnew\nlater\n$/);
  });

  test.for([
    ['', String.raw`it has changed \S+/log, which it did not create`],
    ['DSH_NO_RERUN=1', 'DSH_NO_RERUN is set'],
  ])('fails once, and names the fix, if there can be no rerun %s', async ([variable, obstacle]) => {
    const output =
      await run(`echo >log; ${variable} build 'echo >>log; echo >target; mkdir $own/new'
      [ -e target ] || again`);
    const line = `dsh: h2: remote commands may not change /opt/\\w+/new; the recipe was not rerun locally because ${obstacle}; set DSH_LOCAL=1`;
    expect(output).toMatch(new RegExp(`^${line}.*\n(.*make: .*\n)+h1\n$`));
  });

  test.for(['kill -ILL $$', 'exit 132'])('reruns a recipe after %s', async (crash) => {
    const script = `ulimit -c 0; build 'echo once >>target; [ $(hostname) = h1 ] || ${crash}'; cat target; again`;
    expect(await run(script)).toBe(
      'dsh: h2: the command executed an illegal instruction; rerunning it locally\nh1\nonce\nh1\n',
    );
  });

  test('reruns a recipe on a terminal', async () => {
    const script = `mkfifo keys; again() { script -qec 'dsh-make -sB' /dev/null <>keys | grep -ao 'h[12].$'; }
      build 'touch $own/new'; build '[ $(hostname) = h1 ] || exit 132'`;
    expect(await run(script)).toBe('h1\r\nh1\r\n');
  });

  test("reruns root's installation, but not Python's caching", async () => {
    const script = `touch $own/module.py
      build 'PYTHONPATH=$own python3 -c "import module"'; mkdir $own/__pycache__; again
      build 'install Makefile /usr/local/installed'; rm /usr/local/installed`;
    expect(await run(script, { user: 'root' })).toBe('h2\nh2\nRERUN\nh1\n');
  });

  const probes = `build 'exec 2>&-; for path in /usr/local /etc/passwd /etc/ssh/ssh_config; do
      [ -w $path ] || touch $path || touch $path/new && echo $path; done
      cp -p /etc/passwd . && stat -c %a passwd; ssh -G h2 >/dev/null || echo ssh failed'
    build 'touch $own/new'`;
  const includes = { setup: `${setup}; touch /etc/ssh/ssh_config.d/empty.conf` };

  test('leaves a recipe remote if its probes would fail locally too', async () => {
    expect(await run(probes, includes)).toBe('644\nh2\nRERUN\nh1\n');
  });

  describe('without uidmap', () => {
    beforeAll(() => lab.runAsRoot('h2', 'mv /usr/bin/newuidmap /usr/bin/newuidmap.off'));
    afterAll(() => lab.runAsRoot('h2', 'mv /usr/bin/newuidmap.off /usr/bin/newuidmap'));
    test('system files do not seem writable either', async () => {
      expect(await run(`${separateAgent}; ${probes}`, includes)).toBe('644\nh2\nRERUN\nh1\n');
    });
  });
}
