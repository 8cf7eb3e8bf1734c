/**
 * Runs GNU make's test suite three times: under plain make, under `dsh-make`, and under `dsh-make`
 * with every recipe command sent to a remote node. Each test must have the same outcome in all runs.
 * For tests that always fail, make's output must be the same as well.
 */
import { chmodSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { unpackSource } from '../../tools/bench/source-tree.ts';
import type { Lab } from '../../tools/lab/cluster.ts';
import { runCommand } from '../../tools/lab/run-command.ts';
import { nativeProgramDirectory } from '../../tools/lab/project-paths.ts';
import { startBusyCallerLab } from '../fixtures/busy-caller-lab.ts';
import { makeVersions } from '../fixtures/make-versions.ts';
import { createTemporaryDirectory } from '../fixtures/temporary-directory.ts';

const TIMEOUT_MS = 1_200_000;

const directory = createTemporaryDirectory();

const RESULTS_MIN = 120;
const PASSES_MIN = 100;

const exclusions = [
  // make overflows its stack in this test if the open-file limit is a million.
  'misc/fopen-fail',
];

/**
 * Patches the suite, which otherwise clears the environment and allows each make only five or seven
 * seconds. The test of parallelism may print its lines in any order, because concurrent commands on
 * different nodes do not share one stdout. If the local slots are taken, even a short recipe runs
 * remotely, and dsh then names the node on which it has failed. In the test of output-sync, make's
 * echo of its second command races with the output of the first, so that line is ignored.
 */
const patchScript = `set -e
echo "%CONFIG_FLAGS = (CC => 'gcc', CPP => 'gcc -E', AR => 'ar', USE_SYSTEM_GLOB => 'yes'); 1;" >tests/config-flags.pm
sed -i "s/'SHELL', 'COMSPEC'/'SHELL', 'DSH_SOCKET', 'DSH_AGENT', 'DSH_RSH', 'DSH_EXEC'/
  s/^.test_timeout = 5;/\\$test_timeout = 60;/" tests/test_driver.pl
sed -i 's/^ *.timeout and .test_timeout = .timeout;//' tests/run_make_tests.pl
sed -i '/Clock skew detected/a if ($testname =~ /parallelism/) { $_ = join "", sort split /^/ for $slurp, $answer }' tests/test_driver.pl
sed -i '/Clock skew detected/a if ($testname =~ /output-sync/) { s/^.* sleep 1 ; .*\\n//gm for $slurp, $answer }' tests/test_driver.pl
sed -i '/Clock skew detected/a $slurp =~ s/^dsh: recipe failed on .*\\\\n//gm;' tests/test_driver.pl
grep -q DSH_RSH tests/test_driver.pl && grep -q 'timeout = 60' tests/test_driver.pl`;

/**
 * Runs the suite, with one directory per process, and normalizes PIDs in
 * its output.
 */
const suiteScript = `rm -rf part.*
(cd tests/scripts && ls -d */*) | grep -vxE "$excluded" | xargs -P4 -n8 sh -c '
part=part.$(echo "$1" | tr / -)
cp -r tests $part && cd $part && perl run_make_tests.pl -srcdir .. -make "$0" "$@" >suite-output 2>&1' "$program"
{ cat part.*/suite-output; grep -r '' part.*/work --include='*.log*' | sort -s -t: -k1,1; } |
sed -E "s/[0-9]{4,}/N/g"`;

describe("GNU make's test suite", {
  tags: [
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
    lab = await startBusyCallerLab(directory);
    tree = await unpackSource('make-dfsg', `${directory}/make`);
    expect(await runCommand(['sh', '-c', patchScript], { directory: tree })).toMatchObject({
      status: 0,
    });
  });
  afterAll(() => lab.close());

  for (const { name, pathPrefix, tags } of makeVersions) {
    test(`has the same outcomes with and without dsh for ${name}`, {
      tags,
      timeout: TIMEOUT_MS,
    }, async () => {
      const expected = await runSuite('exec make', pathPrefix);
      const results = expected.filter((line) => /^\w+\/\S+ \.\.\.+ /.test(line));
      expect(results.length).toBeGreaterThan(RESULTS_MIN);
      const passes = results.filter((line) => line.includes('... ok '));
      expect(passes.length).toBeGreaterThan(PASSES_MIN);
      expect(await runSuite('exec dsh-make', pathPrefix)).toEqual(expected);
      expect(omitUnstableLines(await runSuite(createRemoteCommand(), pathPrefix))).toEqual(
        omitUnstableLines(expected),
      );
      rmSync(`${directory}/was-remote`);
    });
  }

  /** Returns a call of dsh-make in a build context whose recipe client sends everything to h2. */
  function createRemoteCommand(): string {
    const client = `${directory}/remote-client`;
    writeProgram(
      client,
      `unset DSH_BUILD_CONTEXT; : >${directory}/was-remote\nexec ${nativeProgramDirectory}/dsh -H h2 -- "$@"`,
    );
    const context = [
      0,
      0,
      1,
      client,
      `${nativeProgramDirectory}/dsh-hook.so`,
      `${directory}/history`,
      '',
      0,
    ];
    return `DSH_BUILD_CONTEXT='${context.join('\n')}\n' exec dsh-make`;
  }

  /** Runs the suite with a shell command as make. Returns the outcome of each test and make's output for the failed ones. */
  async function runSuite(command: string, pathPrefix: string): Promise<readonly string[]> {
    const program = `${directory}/bin/make`;
    mkdirSync(`${directory}/bin`, { recursive: true });
    // The suite queries make for its own name, so dsh-make must be reachable as `make`.
    writeProgram(program, `PATH=\${PATH#*:} ${command} "$@"`);
    const { DSH_SOCKET, DSH_AGENT, DSH_RSH, DSH_EXEC, PATH } = lab.environment('h1');
    const { stdout } = await runCommand(['sh', '-c', suiteScript], {
      directory: tree,
      timeoutMs: TIMEOUT_MS,
      environment: {
        DSH_SOCKET,
        DSH_AGENT,
        DSH_RSH,
        DSH_EXEC,
        PATH: `${directory}/bin:${pathPrefix}${PATH}`,
        HOME: tree,
        program,
        excluded: exclusions.join('|'),
      },
    });
    return stdout.split('\n');
  }
});

/**
 * Removes the output lines that may differ when recipe commands run remotely: remote commands have
 * no access to the local job server, and dispatch latency changes which of two commands finishes
 * first.
 */
function omitUnstableLines(output: readonly string[]): readonly string[] {
  return output.filter((line) => !/jobserver|parallelism|Tests? in \d/.test(line));
}

function writeProgram(path: string, script: string): void {
  writeFileSync(path, `#!/bin/sh\n${script}\n`);
  chmodSync(path, 0o755);
}
