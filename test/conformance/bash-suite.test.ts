/**
 * Runs the test suite of bash with every bash invocation wrapped in dsh. The output must be
 * byte-identical to that of a direct run.
 */
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../tools/lab/cluster.ts';
import { runCommand } from '../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../tools/lab/loopback.ts';
import { nativeProgramDirectory } from '../../tools/lab/project-paths.ts';
import { unpackSource } from '../../tools/bench/source-tree.ts';
import { type Exclusion, reportExclusions } from './exclusions.ts';

/** Deadline for one script. */
const TIMEOUT_MS = 300_000;
/** Deadline for all scripts together, which take 100 s on two idle CPUs. */
const SUITE_TIMEOUT_MS = 1_800_000;

/**
 * Minimum fraction of scripts that must pass in the direct run. With Debian's bash, 61 of the 75
 * scripts pass, and they invoke bash 604 times (November 2026).
 */
const PASS_RATE_MIN = 0.6;

interface ScriptResult {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** The complete output of the bash under test. */
  readonly shellOutput: string;
}

const exclusions: readonly Exclusion[] = [
  {
    names: ['run-all', 'run-minimal', 'run-gprof'],
    reason: 'not tests, or duplicates of other tests',
  },
  { names: ['run-jobs'], reason: 'requires a terminal' },
  {
    names: ['run-nameref', 'run-procsub'],
    reason:
      'flaky without dsh too: a coprocess or an awaited process substitution may not have been reaped yet (1 of 60 runs on 0.3 CPU)',
  },
  {
    names: ['run-glob-test'],
    reason: 'a shell and its child warn about a missing locale concurrently, in either order',
  },
  {
    names: ['run-posixpipe', 'run-printf'],
    reason: 'they read the clock twice and fail if a second, or even 10 ms, passes in between',
  },
  {
    names: ['run-read'],
    reason: 'uses millisecond read timeouts, which expire on a busy host',
  },
  {
    names: ['run-ifs-posix', 'run-trap'],
    reason: 'they sleep or compute for seconds but start almost no processes',
  },
];

describe('the bash test suite, with every bash invocation on a remote node', {
  tags: ['openssh-server', 'openssh-client', 'gcc', 'libc6-dev', 'dpkg-dev', 'source:bash'],
}, () => {
  let lab: Lab;
  let directory: string;
  let tests: string;
  /** A file that grows by one byte for each bash invocation that goes through dsh. */
  let callCounter: string;

  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
    directory = mkdtempSync(join(tmpdir(), 'dsh-suites-'));
    const tree = await unpackSource('bash', join(directory, 'bash'));
    tests = join(tree, 'tests');
    for (const name of ['recho', 'zecho', 'printenv', 'xcase']) {
      await compile(tree, `tests/${name}`, `support/${name}.c`);
    }
    callCounter = join(directory, 'calls');
    // Some scripts override PATH, so the wrappers use absolute paths.
    writeWrapper('direct', 'exec /bin/bash "$@"');
    // Some also leave background processes, and -q hides the notice that dsh waits for them.
    writeWrapper(
      'remote',
      `echo >>${callCounter}; exec ${nativeProgramDirectory}/dsh -q -H h2 -- /bin/bash "$@"`,
    );
  });
  afterAll(async () => {
    await lab.close();
    rmSync(directory, { recursive: true });
  });

  test('produces identical output for every script', { timeout: SUITE_TIMEOUT_MS }, compare);
  reportExclusions('bash', exclusions);

  async function compare(): Promise<void> {
    const excluded = exclusions.flatMap(({ names }) => names);
    const names = readdirSync(tests)
      .toSorted()
      .filter((name) => name.startsWith('run-') && !excluded.includes(name));
    expect(names.length).toBeGreaterThan(70);
    writeFileSync(callCounter, '');
    let passes = 0;
    for (const name of names) {
      const direct = await runScript(name, 'direct');
      // Each script prints a diff against its expected output, so empty output means that it
      // passed.
      if (direct.status === 0 && direct.stdout === '') passes += 1;
      expect.soft(await runScript(name, 'remote'), name).toEqual(direct);
    }
    expect(passes / names.length).toBeGreaterThan(PASS_RATE_MIN);
    expect(statSync(callCounter).size).toBeGreaterThan(names.length);
  }

  async function compile(tree: string, program: string, source: string): Promise<void> {
    const argv = ['gcc', '-w', '-I.', '-Iinclude', '-o', program, source];
    expect(await runCommand(argv, { directory: tree })).toMatchObject({ status: 0 });
  }

  function writeWrapper(mode: string, text: string): void {
    mkdirSync(join(directory, mode));
    const file = wrapperPath(mode);
    writeFileSync(file, `#!/bin/bash\n${text}\n`);
    chmodSync(file, 0o755);
  }

  /**
   * Returns the path of a bash wrapper. The suite copies the wrapper and refers to it by its base
   * name.
   */
  function wrapperPath(mode: string): string {
    return join(directory, mode, 'this-sh');
  }

  async function runScript(name: string, mode: string): Promise<ScriptResult> {
    const scratch = join(directory, 'scratch');
    mkdirSync(scratch);
    const { DSH_SOCKET, DSH_AGENT, DSH_RSH, DSH_EXEC, DSH_LAB, PATH } = lab.environment('h1');
    const { status, stdout, stderr } = await runCommand(
      ['/bin/sh', '-c', 'exec sh "$1" </dev/null', 'sh', name],
      {
        directory: tests,
        timeoutMs: TIMEOUT_MS,
        environment: {
          DSH_SOCKET,
          DSH_AGENT,
          DSH_RSH,
          DSH_EXEC,
          DSH_LAB,
          PATH: `.:${PATH}`,
          HOME: directory,
          LANG: 'C.UTF-8',
          TMPDIR: scratch,
          BASH_TSTOUT: join(scratch, 'output'),
          BUILD_DIR: join(tests, '..'),
          THIS_SH: wrapperPath(mode),
        },
      },
    );
    const shellOutput = readdirSync(scratch).includes('output')
      ? readFileSync(join(scratch, 'output'), 'latin1')
      : '';
    rmSync(scratch, { recursive: true });
    return { status, stdout, stderr, shellOutput };
  }
});
