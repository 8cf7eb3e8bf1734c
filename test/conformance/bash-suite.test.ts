/**
 * The test suite of bash, with each bash that it starts wrapped by dsh. Its output must be the same, to the
 * byte, as without dsh.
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
import { builtPrograms } from '../../tools/lab/project-paths.ts';
import { unpackSource } from '../../tools/bench/source-tree.ts';
import { type Exclusion, reportExclusions } from './exclusions.ts';

/** Deadline for one script. */
const DEADLINE_MS = 300_000;
/** Deadline for all scripts together; they take 100 s on two free CPUs. */
const SUITE_DEADLINE_MS = 1_800_000;

/** Of the 75 scripts 61 find nothing wrong with Debian's bash; they start it 604 times (November 2026). */
const PASSES_SHARE_MIN = 0.6;

interface ScriptEnd {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Everything that the bash under test has printed. */
  readonly said: string;
}

const leftOut: readonly Exclusion[] = [
  {
    names: ['run-all', 'run-minimal', 'run-gprof'],
    reason: 'no tests, or repetitions of other tests',
  },
  { names: ['run-jobs'], reason: 'it needs a terminal' },
  {
    names: ['run-redir'],
    reason: 'they pass on descriptors other than 0, 1 and 2, which dsh does not support',
  },
  {
    names: ['run-nameref', 'run-procsub'],
    reason:
      'they differ from one direct run to the next: whether a coprocess, or a process substitution that is waited for, is reaped yet (1 of 60 runs on 0.3 CPU)',
  },
  {
    names: ['run-glob-test'],
    reason: 'a shell and its child warn of a missing locale at the same time, in either order',
  },
  {
    names: ['run-posixpipe', 'run-printf'],
    reason: 'they read the clock twice, and fail if a second, or even 10 ms, passes in between',
  },
  {
    names: ['run-read'],
    reason: 'it reads with time limits of milliseconds, which a busy machine exceeds',
  },
  {
    names: ['run-ifs-posix', 'run-trap'],
    reason: 'they sleep or compute for seconds, and start hardly any process',
  },
];

describe('the test suite of bash, where each bash that it starts runs on another host', {
  tags: ['openssh-server', 'openssh-client', 'gcc', 'libc6-dev', 'dpkg-dev', 'source:bash'],
}, () => {
  let lab: Lab;
  let directory: string;
  let tests: string;
  /** Has a byte for each bash that was started by dsh. */
  let calls: string;

  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
    directory = mkdtempSync(join(tmpdir(), 'dsh-suites-'));
    const tree = await unpackSource('bash', join(directory, 'bash'));
    tests = join(tree, 'tests');
    for (const name of ['recho', 'zecho', 'printenv', 'xcase']) {
      await compile(tree, `tests/${name}`, `support/${name}.c`);
    }
    calls = join(directory, 'calls');
    // Some of the suite sets PATH.
    writeShell('direct', 'exec /bin/bash "$@"');
    writeShell('remote', `echo >>${calls}; exec ${builtPrograms}/dsh -H h2 -- /bin/bash "$@"`);
  });
  afterAll(async () => {
    await lab.close();
    rmSync(directory, { recursive: true });
  });

  const deadline = { timeout: SUITE_DEADLINE_MS };
  test('says the same in every third script', deadline, () => compare((at) => at % 3 === 0));
  test('says the same in the others', { ...deadline, tags: ['full-suite'] }, () =>
    compare((at) => at % 3 !== 0),
  );
  reportExclusions('bash', leftOut);

  async function compare(isSelected: (index: number) => boolean): Promise<void> {
    const excluded = leftOut.flatMap(({ names }) => names);
    const all = readdirSync(tests).filter(
      (name) => name.startsWith('run-') && !excluded.includes(name),
    );
    expect(all.length).toBeGreaterThan(70);
    const names = all.toSorted().filter((_, index) => isSelected(index));
    writeFileSync(calls, '');
    let passes = 0;
    for (const name of names) {
      const direct = await runTest(name, 'direct');
      // A script of the suite prints how its output differs from what it should be.
      if (direct.status === 0 && direct.stdout === '') passes += 1;
      expect.soft(await runTest(name, 'remote'), name).toEqual(direct);
    }
    expect(passes / names.length).toBeGreaterThan(PASSES_SHARE_MIN);
    expect(statSync(calls).size).toBeGreaterThan(names.length);
  }

  async function compile(tree: string, program: string, source: string): Promise<void> {
    const words = ['gcc', '-w', '-I.', '-Iinclude', '-o', program, source];
    expect(await runCommand(words, { directory: tree })).toMatchObject({ status: 0 });
  }

  function writeShell(folder: string, text: string): void {
    mkdirSync(join(directory, folder));
    const file = shellFile(folder);
    writeFileSync(file, `#!/bin/bash\n${text}\n`);
    chmodSync(file, 0o755);
  }

  /** The suite copies it, and names it by the last part of its path. */
  function shellFile(folder: string): string {
    return join(directory, folder, 'this-sh');
  }

  async function runTest(name: string, folder: string): Promise<ScriptEnd> {
    const scratch = join(directory, 'scratch');
    mkdirSync(scratch);
    const { DSH_SOCKET, DSH_AGENT, DSH_RSH, DSH_EXEC, DSH_LAB, PATH } = lab.environment('h1');
    const { status, stdout, stderr } = await runCommand(
      ['/bin/sh', '-c', 'exec sh "$1" </dev/null', 'sh', name],
      {
        directory: tests,
        deadlineMs: DEADLINE_MS,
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
          THIS_SH: shellFile(folder),
        },
      },
    );
    const said = readdirSync(scratch).includes('output')
      ? readFileSync(join(scratch, 'output'), 'latin1')
      : '';
    rmSync(scratch, { recursive: true });
    return { status, stdout, stderr, said };
  }
});
