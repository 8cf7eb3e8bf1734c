/**
 * The test suites of GNU make, sed and gawk. Each runs directly, and again with dsh running every
 * call of the tool on another host. Each test must have the same outcome.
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
import { builtPrograms, projectDirectory } from '../../tools/lab/project-paths.ts';
import { unpackSource } from '../../tools/bench/source-tree.ts';
import { type Exclusion, reportExclusions } from './exclusions.ts';

const DEADLINE_MS = 1_200_000;

interface Suite {
  readonly source: string;
  /** Shell text that builds what the suite needs, in the unpacked source. */
  readonly build: string;
  /** The tool, below the source. */
  readonly program: string;
  /** A shell word for the name that the tool is given; make, and gawk's debugger, start themselves by it. */
  readonly name: string;
  /** Shell text that runs the suite; `$program` is the tool, `$left_out` a pattern of grep -E. */
  readonly run: string;
  readonly leftOut: readonly Exclusion[];
  /** The outcome of each test. */
  readonly result: RegExp;
  readonly resultsMin: number;
  readonly callsMin: number;
}

const make: Suite = {
  source: 'make-dfsg',
  // Debian's source has no configure; the suite wants little of what it finds out.
  build: `cp "$(command -v make)" make
echo "%CONFIG_FLAGS = (CC => 'gcc', CPP => 'gcc -E', AR => 'ar', USE_SYSTEM_GLOB => 'yes'); 1;" >tests/config-flags.pm`,
  program: 'make',
  name: '"$0"',
  // Each process of the suite needs a directory of its own. Many of its tests only wait.
  run: `rm -rf part.*
(cd tests/scripts && ls -d */*) | grep -vxE "$left_out" | xargs -P6 -n8 sh -c '
cp -r tests part.$$ && cd part.$$ && perl run_make_tests.pl -srcdir .. -make "$0" "$@" >said 2>&1' "$program"
cat part.*/said`,
  leftOut: [
    {
      names: ['features/jobserver'],
      reason:
        'a make on another node has a job server of its own, and need not warn (docs/internals/conformance.md)',
    },
    {
      names: ['misc/close_stdout'],
      reason: 'a full disk here is not noticed there (docs/internals/conformance.md)',
    },
    {
      names: ['misc/fopen-fail'],
      reason: 'it makes make overflow its stack where a process may open a million files',
    },
  ],
  result: /^\w+\/\S+ \.\.\.+ .*/gm,
  resultsMin: 100,
  callsMin: 700,
};

const sed: Suite = {
  source: 'sed',
  // To configure it takes longer than the suite, which wants two small programs and Debian's sed.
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
ls testsuite/*.sh testsuite/*.pl | grep -vxE "$left_out" | xargs -P4 -n1 sh -c '
case $0 in
*.pl) set perl -w -Itestsuite -MCuSkip -MCoreutils -M"CuTmpdir qw($0)" ;;
*) set sh ;;
esac
SED_TEST_NAME=$(basename "$0") "$@" "$0" 9>&2 >"$0.log" 2>&1
echo "$0: $?"'`,
  leftOut: [
    { names: ['testsuite/init.sh'], reason: 'no test' },
    {
      names: ['testsuite/help-version.sh'],
      reason: 'a full disk here is not noticed there (docs/internals/conformance.md)',
    },
    {
      names: ['testsuite/unbuffered.sh'],
      reason: 'what sed leaves of a pipe, the next command misses (docs/internals/conformance.md)',
    },
  ],
  result: /^testsuite\/\S+: \d+$/gm,
  resultsMin: 60,
  callsMin: 300,
};

const gawk: Suite = {
  source: 'gawk',
  // To configure it takes longer than the suite, which wants only to know where it lies.
  build: `cp "$(command -v gawk)" gawk
sed 's|@srcdir@|.|; s|@top_srcdir@|..|; s|@SHELL@|/bin/sh|; s|@[A-Za-z_]*@||g' test/Makefile.in >test/GNUmakefile`,
  program: 'gawk',
  name: '"$0"',
  // A test that fails leaves what was said. Those of extensions and locales need what is not here.
  run: `cd test && rm -f _*
names='names:;@printf "%s\\n" $(BASIC_TESTS) $(UNIX_TESTS) $(GAWK_EXT_TESTS)'
make -k -j4 $(make -s --eval="$names" names | grep -vxE "$left_out")
grep -a '' _*`,
  leftOut: [
    {
      names: ['devfd', 'devfd1', 'devfd2'],
      reason: 'they hand on descriptors beyond the three (docs/internals/conformance.md)',
    },
    {
      names: ['pid'],
      reason:
        'a command there is not the process that was started here (docs/internals/conformance.md)',
    },
    {
      names: ['clos1way2', 'clos1way3', 'clos1way4', 'clos1way6'],
      reason:
        'gawk and a process that it started (`cat 1>&2`) write to the same file, in either order',
    },
    {
      names: ['strftime'],
      reason: 'it reads a clock that is up to a tick behind the one of `date`',
    },
    { names: ['timeout'], reason: 'it gives a shell 0.4 s to start' },
  ],
  result: /^(?:_\S+:.*|\w+)$/gm,
  resultsMin: 300,
  callsMin: 300,
};

describe('each test of the suite', {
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
    const options = { timeout: DEADLINE_MS, tags: suite === make ? [] : ['full-suite'] };
    test(`of ${suite.source} ends as directly`, options, async () => {
      const tree = await buildOnce(suite);
      const program = join(tree, suite.program);
      const calls = join(tree, 'calls');
      rmSync(program, { force: true });
      symlinkSync(realProgram(suite, tree), program);
      const direct = await runSuite(suite, tree);
      expect(direct.length).toBeGreaterThan(suite.resultsMin);

      rmSync(program);
      writeFileSync(calls, '');
      writeFileSync(program, wrapper(lab, suite, tree));
      chmodSync(program, 0o755);
      expect(await runSuite(suite, tree)).toEqual(direct);
      expect(statSync(calls).size).toBeGreaterThan(suite.callsMin);
    });
    reportExclusions(suite.source, suite.leftOut);
  }
});

/** Kept under `build/`, where the suite runs too: its Makefiles name the directory. */
async function buildOnce(suite: Suite): Promise<string> {
  const tree = join(projectDirectory, 'build/suites', suite.source);
  if (existsSync(join(tree, 'prepared'))) return tree;
  mkdirSync(join(tree, '..'), { recursive: true });
  await unpackSource(suite.source, tree);
  writeFileSync(join(tree, 'become.c'), become);
  const script = `set -e\n${suite.build}
gcc -o become become.c
mkdir real && mv ${suite.program} real && touch prepared`;
  const words = ['sh', '-c', script];
  const options = { directory: tree, deadlineMs: DEADLINE_MS };
  expect(await runCommand(words, options)).toMatchObject({ status: 0 });
  return tree;
}

function realProgram(suite: Suite, tree: string): string {
  return join(tree, 'real', basename(suite.program));
}

/** `become PROGRAM NAME ARGUMENT…`: the tool keeps the name by which the suite calls it. */
const become = `#include <unistd.h>
int main(int count, char **words) {
  return count < 3 ? 125 : execv(words[1], words + 2);
}
`;

/** Make's suite empties the environment. */
function wrapper(lab: Lab, suite: Suite, tree: string): string {
  const { DSH_SOCKET, DSH_AGENT, DSH_RSH, DSH_EXEC } = lab.environment('h1');
  return `#!/bin/sh
echo >>${tree}/calls
export DSH_SOCKET='${DSH_SOCKET}' DSH_AGENT='${DSH_AGENT}' DSH_RSH='${DSH_RSH}' DSH_EXEC='${DSH_EXEC}'
exec ${builtPrograms}/dsh -H h2 -- ${tree}/become ${realProgram(suite, tree)} ${suite.name} "$@"
`;
}

async function runSuite(suite: Suite, tree: string): Promise<readonly string[]> {
  const { PATH } = process.env;
  const { stdout } = await runCommand(['sh', '-c', suite.run], {
    directory: tree,
    deadlineMs: DEADLINE_MS,
    environment: {
      PATH,
      HOME: tree,
      SHELL: '/bin/sh',
      program: join(tree, suite.program),
      left_out: suite.leftOut.flatMap(({ names }) => names).join('|'),
    },
  });
  return (stdout.match(suite.result) ?? []).toSorted();
}
