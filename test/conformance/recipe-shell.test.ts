/**
 * GNU make's test suite with `dsh-make`: with /bin/sh in the place of its recipe shell, with the recipe shell, and
 * with one that sends each line to another host. Each test must have the same outcome. Where a test fails each
 * time, because SHELL is set, make must say the same.
 */
import { chmodSync, cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { machine } from 'node:os';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { unpackSource } from '../../tools/bench/source-tree.ts';
import type { Lab } from '../../tools/lab/cluster.ts';
import { runCommand } from '../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../tools/lab/loopback.ts';
import { writeProcfs } from '../../tools/lab/procfs.ts';
import { builtPrograms, projectDirectory } from '../../tools/lab/project-paths.ts';
import { createTemporaryFolder } from '../fixtures/temporary-directory.ts';

const DEADLINE_MS = 1_200_000;

const folder = createTemporaryFolder();

/** Of the 123 tests, 108 pass with /bin/sh as SHELL (December 2026). */
const RESULTS_MIN = 120;
const PASSES_MIN = 100;

const leftOut = [
  // They make make overflow its stack where a process may open a million files.
  'misc/fopen-fail',
];

/** The suite empties the environment, and gives a make five or seven seconds. */
const prepare = `set -e
echo "%CONFIG_FLAGS = (CC => 'gcc', CPP => 'gcc -E', AR => 'ar', USE_SYSTEM_GLOB => 'yes'); 1;" >tests/config-flags.pm
sed -i "s/'SHELL', 'COMSPEC'/'SHELL', 'DSH_SOCKET', 'DSH_AGENT', 'DSH_RSH', 'DSH_EXEC'/
  s/^.test_timeout = 5;/\\$test_timeout = 60;/" tests/test_driver.pl
sed -i 's/^ *.timeout and .test_timeout = .timeout;//' tests/run_make_tests.pl
grep -q DSH_RSH tests/test_driver.pl && grep -q 'timeout = 60' tests/test_driver.pl`;

/** Each process of the suite needs a directory of its own. Process numbers and the shell's name may differ. */
const run = `rm -rf part.*
(cd tests/scripts && ls -d */*) | grep -vxE "$left_out" | xargs -P4 -n8 sh -c '
part=part.$(echo "$1" | tr / -)
cp -r tests $part && cd $part && perl run_make_tests.pl -srcdir .. -make "$0" "$@" >said 2>&1' "$program"
{ cat part.*/said; grep -r '' part.*/work --include='*.log*' | sort -s -t: -k1,1; } |
sed -E "s|$root/dist/[^/]*/sh|/bin/sh|g; s|$root/|/|g; s/[0-9]{4,}/N/g"`;

/** dsh-make names the Makefile's own shell by --as. */
const readShell = `shell=/bin/sh
case $1 in
--as=*) shell=\${1#--as=}; shift ;;
esac`;

describe("GNU make's test suite", {
  tags: [
    'full-suite',
    'openssh-server',
    'openssh-client',
    'gcc',
    'libc6-dev',
    'make',
    'dpkg-dev',
    'source:make-dfsg',
  ],
}, () => {
  let lab: Lab;
  let tree: string;
  beforeAll(async () => {
    const procfs = (host: string): string => `${folder}/proc-${host}`;
    // What is worth the way goes to h2.
    writeProcfs(procfs('h1'), { runnable: 8, loadavg: 8 });
    writeProcfs(procfs('h2'), { cpus: 64 });
    lab = await startLoopbackLab({ hosts: 2, procfs });
    tree = await unpackSource('make-dfsg', `${folder}/make`);
    expect(await runCommand(['sh', '-c', prepare], { directory: tree })).toMatchObject({
      status: 0,
    });
  });
  afterAll(() => lab.close());

  test(
    'ends the same with each recipe shell',
    async () => {
      const expected = await runSuite(makeRoot('here', 'exec "$shell" "$@"'));
      const results = expected.filter((line) => /^\w+\/\S+ \.\.\.+ /.test(line));
      expect(results.length).toBeGreaterThan(RESULTS_MIN);
      const passes = results.filter((line) => line.includes('... ok '));
      expect(passes.length).toBeGreaterThan(PASSES_MIN);
      expect(await runSuite(projectDirectory)).toEqual(expected);
      const send = `exec ${builtPrograms}/dsh -H h2 -- "$shell" "$@"`;
      expect(leaveOut(await runSuite(makeRoot('there', send)))).toEqual(leaveOut(expected));
    },
    DEADLINE_MS,
  );

  /** A place with dsh-make, and a script instead of its recipe shell. */
  function makeRoot(name: string, script: string): string {
    const root = `${folder}/${name}`;
    mkdirSync(`${root}/dist/${machine()}`, { recursive: true });
    cpSync(`${projectDirectory}/bin`, `${root}/bin`, { recursive: true });
    writeProgram(`${root}/dist/${machine()}/sh`, `${readShell}\n${script}`);
    return root;
  }

  /** @param root has bin/dsh-make. Returns the outcome of each test, and what make said in those that failed. */
  async function runSuite(root: string): Promise<readonly string[]> {
    const program = `${folder}/bin/make`;
    mkdirSync(`${folder}/bin`, { recursive: true });
    // The suite asks make for its name, so dsh-make must go by the name of make there.
    writeProgram(program, `PATH=\${PATH#*:} exec ${root}/bin/dsh-make "$@"`);
    const { DSH_SOCKET, DSH_AGENT, DSH_RSH, DSH_EXEC, PATH } = lab.environment('h1');
    const { stdout } = await runCommand(['sh', '-c', run], {
      directory: tree,
      deadlineMs: DEADLINE_MS,
      environment: {
        DSH_SOCKET,
        DSH_AGENT,
        DSH_RSH,
        DSH_EXEC,
        PATH: `${folder}/bin:${PATH}`,
        HOME: tree,
        program,
        root,
        left_out: leftOut.join('|'),
      },
    });
    return stdout.split('\n');
  }
});

/** Lines there have no job server of ours, and the way there changes which of two lines ends first. */
function leaveOut(said: readonly string[]): readonly string[] {
  return said.filter((line) => !/jobserver|parallelism|Tests? in \d/.test(line));
}

function writeProgram(path: string, script: string): void {
  writeFileSync(path, `#!/bin/sh\n${script}\n`);
  chmodSync(path, 0o755);
}
