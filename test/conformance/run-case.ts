/** Runs the script of a conformance case once, directly or through dsh, and collects its result. */
import { type ChildProcess, spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { shellQuote } from '../../tools/lab/configuration.ts';
import { readProcess, killProcessTrees } from '../../tools/lab/process-table.ts';
import { snapshotFiles } from './file-snapshot.ts';
import type { Result, Case } from './case.ts';

/** How to invoke the command of a case. */
export interface Invocation {
  /** The command prefix, which the script sees as `$on`. */
  readonly prefix: readonly string[];
  /**
   * The environment variables that dsh needs. The direct run gets them too, so that both
   * environments are equal.
   */
  readonly environment: Readonly<Record<string, string>>;
  /** The working directory, which must not exist yet. */
  readonly directory: string;
}

const TIMEOUT_MS = 120_000;
const TEXT_LENGTH_MAX = 4000;

/**
 * Runs a case and returns its result. The script is killed if it exceeds the deadline.
 *
 * @param script The case's `run` or `directRun` script.
 * @throws If the script exits without printing the text that a step waits for.
 */
export async function runCase(
  testCase: Case,
  script: string,
  invocation: Invocation,
): Promise<Result> {
  mkdirSync(invocation.directory, { recursive: true });
  const file = `${invocation.directory}.bash`;
  writeFileSync(file, addPreamble(script, invocation));

  const child = spawn('/bin/bash', ['--norc', file], {
    cwd: invocation.directory,
    env: { ...baseEnvironment, ...invocation.environment },
    detached: true,
  });
  const identity = readProcess(child.pid!);
  const timer = setTimeout(() => void killProcessTrees([identity!]), TIMEOUT_MS);
  try {
    return await collectResult(testCase, child, invocation.directory);
  } finally {
    clearTimeout(timer);
  }
}

/**
 * The base environment of every command: enough to find programs, and nothing from the user who
 * runs the tests.
 */
const baseEnvironment = {
  PATH: '/usr/local/bin:/usr/bin:/bin',
  HOME: '/',
  LANG: 'C.UTF-8',
  TZ: 'UTC',
};

/**
 * Prepends the common preamble to a script.
 *
 * Node.js connects a child's standard streams to sockets, which a command can distinguish from a
 * shell's pipes, so each stream goes through `cat`. The preamble also resets inherited descriptors,
 * the umask and the core limit.
 */
function addPreamble(script: string, { prefix, environment }: Invocation): string {
  const assignments = Object.entries(environment).map(([name, value]) =>
    shellQuote(`${name}=${value}`),
  );
  return `for fd in /proc/$$/fd/*; do
  fd=\${fd##*/}
  if ((fd > 2 && fd < 255)); then eval "exec $fd<&-"; fi
done
exec < <(exec cat 2>/dev/null) > >(exec cat) 2> >(exec cat >&2)
umask 022
ulimit -S -c 0
await() { until "$@"; do sleep 0.01; done; }
lab=(${assignments.join(' ')})
on='${prefix.join(' ')}'
dsh="$on --"
unset OLDPWD
${script}
`;
}

async function collectResult(
  testCase: Case,
  child: ChildProcess,
  directory: string,
): Promise<Result> {
  const { stdin, stdout, stderr } = child;
  const output = { stdout: '', stderr: '' };
  const steps = [...(testCase.steps ?? [])];

  function runReadySteps(): void {
    while (steps[0] && output.stdout.includes(steps[0].after)) {
      const step = steps.shift()!;
      if (step.signal) child.kill(step.signal);
      if (step.input !== undefined) stdin!.write(step.input, 'latin1');
    }
    if (steps.length === 0) stdin!.end();
  }

  // A command may legitimately exit without reading its input.
  stdin!.on('error', () => {});
  stdout!.setEncoding('latin1').on('data', (text: string) => {
    output.stdout += text;
    runReadySteps();
  });
  stderr!.setEncoding('latin1').on('data', (text: string) => {
    output.stderr += text;
  });
  stdin!.write(testCase.input ?? '', 'latin1');
  runReadySteps();

  const [status, signal] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  if (steps.length > 0) {
    throw new Error(`the script never printed ${JSON.stringify(steps[0]!.after)}`);
  }

  const normalize = (text: string): string => abbreviate(text.replaceAll(directory, '@'));
  return {
    exit: signal ?? status!,
    stdout: normalize(output.stdout),
    stderr: normalize(output.stderr),
    files: mapValues(snapshotFiles(directory), normalize),
  };
}

/** Replaces text that is too long for a readable diff with its beginning, length and digest. */
function abbreviate(text: string): string {
  if (text.length <= TEXT_LENGTH_MAX) return text;
  const digest = createHash('sha256').update(text, 'latin1').digest('hex');
  return `${text.slice(0, 200)}… ${text.length} bytes, ${digest}`;
}

function mapValues(
  record: Record<string, string>,
  transform: (text: string) => string,
): Record<string, string> {
  return Object.fromEntries(Object.entries(record).map(([key, value]) => [key, transform(value)]));
}
