/**
 * Runs the test suites of GNU make, sed and gawk, once directly and once with every invocation of
 * the tool sent to a remote node. Each test must have the same outcome in both runs.
 */
import {
  chmodSync,
  existsSync,
  mkdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../tools/lab/cluster.ts';
import { runCommand } from '../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../tools/lab/loopback.ts';
import { nativeProgramDirectory, projectDirectory } from '../../tools/lab/project-paths.ts';
import { unpackSource } from '../../tools/bench/source-tree.ts';
import { type Exclusion, reportExclusions } from './exclusions.ts';

const TIMEOUT_MS = 1_200_000;

interface Suite {
  readonly source: string;
  /** A shell script that builds the suite's prerequisites in the unpacked source tree. */
  readonly build: string;
  /** The path of the tool, relative to the source tree. */
  readonly program: string;
  /**
   * A shell word for the tool's argv[0], which make and gawk's debugger use to invoke themselves.
   */
  readonly name: string;
  /**
   * A shell script that runs the suite. `$program` is the tool, and `$excluded` is a `grep -E`
   * pattern.
   */
  readonly run: string;
  /** A shell script that runs first, so that no test has to wait for a cold start. */
  readonly warmUp?: string;
  readonly exclusions: readonly Exclusion[];
  /** Matches the output line that reports the outcome of a test. */
  readonly result: RegExp;
  readonly resultsMin: number;
  readonly callsMin: number;
}

const make: Suite = {
  source: 'make-dfsg',
  // Debian's source package has no configure script, and the suite needs only a few of its results.
  build: `cp "$(command -v make)" make
echo "%CONFIG_FLAGS = (CC => 'gcc', CPP => 'gcc -E', AR => 'ar', USE_SYSTEM_GLOB => 'yes'); 1;" >tests/config-flags.pm`,
  program: 'make',
  name: '"$0"',
  // Each suite process needs its own directory. Six run in parallel, because many tests mostly
  // sleep.
  run: `rm -rf part.*
(cd tests/scripts && ls -d */*) | grep -vxE "$excluded" | xargs -P6 -n8 sh -c '
cp -r tests part.$$ && cd part.$$ && perl run_make_tests.pl -srcdir .. -make "$0" "$@" >suite-output 2>&1' "$program"
cat part.*/suite-output`,
  // A nested dsh starts its own agent, and the suite allows each make only five seconds.
  warmUp: `echo 'all: ; $(MAKE) --version' | "$program" -f - >/dev/null`,
  exclusions: [
    {
      names: ['features/jobserver'],
      reason:
        'a remote make has its own job server, so it does not print the warnings (docs/internals/conformance.md)',
    },
    {
      names: ['misc/close_stdout'],
      reason: 'a remote command does not notice a full local disk (docs/internals/conformance.md)',
    },
    {
      names: ['features/output-sync'],
      reason: 'orders its jobs with sleeps, so even the direct run fails on a busy host',
    },
    {
      names: ['misc/fopen-fail'],
      reason: 'make overflows its stack if the open-file limit is a million',
    },
  ],
  result: /^\w+\/\S+ \.\.\.+ .*/gm,
  resultsMin: 100,
  callsMin: 700,
};

const sed: Suite = {
  source: 'sed',
  // Running configure takes longer than the suite, which needs only two small helpers and Debian's
  // sed.
  build: `cp "$(command -v sed)" sed
touch config.h
echo 'static const char program_name[] = "test"; static void set_program_name() {}' >progname.h
echo 'static void close_stdout(void) {}' >closeout.h
for each in get-mb-cur-max test-mbrtowc; do gcc -w -I. -o testsuite/$each testsuite/$each.c; done`,
  program: 'sed/sed',
  name: 'sed',
  run: `export VERSION=4.9 PACKAGE_VERSION=4.9 PACKAGE_BUGREPORT=bug-sed@gnu.org CONFIG_HEADER=config.h
export abs_top_builddir="$PWD" abs_top_srcdir="$PWD" abs_srcdir="$PWD" srcdir=. top_srcdir=.
export built_programs=sed CC=gcc MAKE=make PERL=perl LC_ALL=C PATH="$PWD/sed:$PATH"
ls testsuite/*.sh testsuite/*.pl | grep -vxE "$excluded" | xargs -P4 -n1 sh -c '
case $0 in
*.pl) set perl -w -Itestsuite -MCuSkip -MCoreutils -M"CuTmpdir qw($0)" ;;
*/bsd-wrapper.sh) set env dsh_options=-q sh ;; # dsh would warn of its inherited files.
*) set sh ;;
esac
SED_TEST_NAME=$(basename "$0") "$@" "$0" 9>&2 >"$0.log" 2>&1
echo "$0: $?"'`,
  exclusions: [
    { names: ['testsuite/init.sh'], reason: 'not a test' },
    {
      names: ['testsuite/help-version.sh'],
      reason: 'a remote command does not notice a full local disk (docs/internals/conformance.md)',
    },
    {
      names: ['testsuite/panic-tests.sh'],
      reason: 'dsh refuses a named pipe as an argument (docs/commands.md)',
    },
    {
      names: ['testsuite/unbuffered.sh'],
      reason:
        'dsh reads ahead, so the next command misses the input that sed leaves in the pipe (docs/internals/conformance.md)',
    },
  ],
  result: /^testsuite\/\S+: \d+$/gm,
  resultsMin: 60,
  callsMin: 300,
};

const gawk: Suite = {
  source: 'gawk',
  // Running configure takes longer than the suite, which needs only the location of its sources.
  build: `cp "$(command -v gawk)" gawk
sed 's|@srcdir@|.|; s|@top_srcdir@|..|; s|@SHELL@|/bin/sh|; s|@[A-Za-z_]*@||g' test/Makefile.in >test/GNUmakefile`,
  program: 'gawk',
  name: '"$0"',
  // A failing test leaves its output in a file named _TEST. The extension and locale tests lack
  // their prerequisites.
  run: `cd test && rm -f _*
names='names:;@printf "%s\\n" $(BASIC_TESTS) $(UNIX_TESTS) $(GAWK_EXT_TESTS)'
make -k -j4 $(make -s --eval="$names" names | grep -vxE "$excluded")
grep -a '' _*`,
  exclusions: [
    {
      names: ['pid'],
      reason:
        'a remote command has a different PID from the process that the caller started (docs/internals/conformance.md)',
    },
    {
      names: ['devfd', 'devfd1', 'devfd2'],
      reason: 'a remote command cannot use inherited files (docs/internals/conformance.md)',
    },
    {
      names: ['clos1way2', 'clos1way3', 'clos1way4', 'clos1way6'],
      reason: 'gawk and its child (`cat 1>&2`) write to the same file, in either order',
    },
    {
      names: ['strftime'],
      reason: 'gawk reads a clock that lags that of `date` by up to a tick',
    },
    {
      names: ['sigpipe1'],
      reason:
        'flaky without dsh too: `yes | true` may exit before gawk writes to it (8 of 3,000 runs on busy cores)',
    },
    { names: ['timeout'], reason: 'allows a shell only 0.4 s to start' },
  ],
  result: /^(?:_\S+:.*|\w+)$/gm,
  resultsMin: 300,
  callsMin: 300,
};

describe('GNU test suites, with every invocation of the tool on a remote node', {
  tags: [
    'openssh-server',
    'openssh-client',
    'gawk',
    'gcc',
    'libc6-dev',
    'make',
    'dpkg-dev',
    'xz-utils',
    'source:gawk',
    'source:make-dfsg',
    'source:sed',
  ],
}, () => {
  let lab: Lab;
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());

  for (const suite of [make, sed, gawk]) {
    const options = { timeout: TIMEOUT_MS };
    test(
      `every test of ${suite.source} has the same outcome as in a direct run`,
      options,
      async () => {
        const tree = await buildOnce(suite);
        const program = join(tree, suite.program);
        const callCounter = join(tree, 'calls');
        rmSync(program, { force: true });
        symlinkSync(realProgram(suite, tree), program);
        const direct = await runSuite(suite, tree);
        expect(direct.length).toBeGreaterThan(suite.resultsMin);

        rmSync(program);
        writeFileSync(callCounter, '');
        writeFileSync(program, createWrapper(lab, suite, tree));
        chmodSync(program, 0o755);
        expect(await runSuite(suite, tree)).toEqual(direct);
        expect(statSync(callCounter).size).toBeGreaterThan(suite.callsMin);
      },
    );
    reportExclusions(suite.source, suite.exclusions);
  }
});

/**
 * Builds a suite unless it is already built, and returns its source tree. The suite also runs in
 * that tree under `build/`, because its Makefiles contain the path.
 */
async function buildOnce(suite: Suite): Promise<string> {
  const tree = join(projectDirectory, 'build/suites', suite.source);
  if (existsSync(join(tree, 'built'))) return tree;
  mkdirSync(join(tree, '..'), { recursive: true });
  await unpackSource(suite.source, tree);
  writeFileSync(join(tree, 'exec-as.c'), execAsSource);
  const script = `set -e\n${suite.build}
gcc -o exec-as exec-as.c
mkdir real && mv ${suite.program} real && touch built`;
  const argv = ['sh', '-c', script];
  const options = { directory: tree, timeoutMs: TIMEOUT_MS };
  expect(await runCommand(argv, options)).toMatchObject({ status: 0 });
  return tree;
}

function realProgram(suite: Suite, tree: string): string {
  return join(tree, 'real', basename(suite.program));
}

/**
 * The source of `exec-as PROGRAM NAME ARGUMENT…`, which execs the tool with the argv[0] that the
 * suite used.
 */
const execAsSource = `#include <unistd.h>
int main(int argc, char **argv) {
  return argc < 3 ? 125 : execv(argv[1], argv + 2);
}
`;

/**
 * Returns a script that runs the tool on h2. It sets dsh's environment variables itself, because
 * make's suite clears the environment.
 */
function createWrapper(lab: Lab, suite: Suite, tree: string): string {
  const { DSH_SOCKET, DSH_AGENT, DSH_RSH, DSH_EXEC } = lab.environment('h1');
  return `#!/bin/sh
echo >>${tree}/calls
export DSH_SOCKET='${DSH_SOCKET}' DSH_AGENT='${DSH_AGENT}' DSH_RSH='${DSH_RSH}' DSH_EXEC='${DSH_EXEC}'
exec ${nativeProgramDirectory}/dsh -H h2 $dsh_options -- ${tree}/exec-as ${realProgram(suite, tree)} ${suite.name} "$@"
`;
}

async function runSuite(suite: Suite, tree: string): Promise<readonly string[]> {
  const { PATH } = process.env;
  const { stdout } = await runCommand(['sh', '-c', `${suite.warmUp ?? ''}\n${suite.run}`], {
    directory: tree,
    timeoutMs: TIMEOUT_MS,
    environment: {
      PATH,
      HOME: tree,
      SHELL: '/bin/sh',
      program: join(tree, suite.program),
      excluded: suite.exclusions.flatMap(({ names }) => names).join('|'),
    },
  });
  return (stdout.match(suite.result) ?? []).toSorted();
}
