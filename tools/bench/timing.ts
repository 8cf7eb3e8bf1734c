/** Times whole processes from outside; the commands to compare take turns (`time-process.c`). */
import { existsSync } from 'node:fs';
import { execa } from 'execa';
import type { Lab } from '../lab/cluster.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import type { Setting } from './context.ts';
import { DEADLINE_MS } from './source-tree.ts';

export interface Timed {
  readonly words: readonly string[];
  /** Run this one only in every so many rounds, because it is slow. */
  readonly every?: number;
}

export interface TimedPlan<Name extends string> {
  readonly commands: Readonly<Partial<Record<Name, Timed>>>;
  readonly rounds: number;
  readonly directory?: string | undefined;
}

/**
 * Runs the commands in turn on a host; returns the milliseconds that each run took, by name. A name
 * without a command has no samples. If a command fails, rejects with its output.
 */
export async function timeInTurn<Name extends string>(
  setting: Setting,
  lab: Lab,
  host: string,
  { commands, rounds, directory }: TimedPlan<Name>,
): Promise<Readonly<Record<Name, readonly number[]>>> {
  const timer = await buildHelper(setting, 'time-process');
  const given = (Object.entries(commands) as [Name, Timed | undefined][]).filter(
    ([, each]) => each,
  );
  const parts = given.flatMap(([, each]) => [`:${each!.every ?? 1}`, ...each!.words]);
  const { status, stdout, stderr } = await lab.runFrom(host, [timer, `${rounds}`, ...parts], {
    directory,
    deadlineMs: DEADLINE_MS,
  });
  const runs = parseRuns(stdout);
  const failed = runs.find((run) => run.status !== 0);
  if (status !== 0 || failed) {
    const words = failed ? given[failed.command]![1]!.words.join(' ') : timer;
    throw new Error(`${words}: wait status ${failed?.status ?? status}: ${stderr.trim()}`);
  }
  const samples = given.map(([name], index) => [
    name,
    runs.filter(({ command }) => command === index).map(({ milliseconds }) => milliseconds),
  ]);
  const none = Object.keys(commands).map((name) => [name, []]);
  return Object.fromEntries([...none, ...samples]) as Record<Name, readonly number[]>;
}

/** Builds one of the small programs in C here, once for each benchmark. */
export async function buildHelper({ directory }: Setting, name: string): Promise<string> {
  const program = `${directory}/${name}`;
  if (existsSync(program)) return program;
  const source = `${projectDirectory}/tools/bench/${name}.c`;
  await execa`cc -O2 -o ${program} ${source}`;
  return program;
}

function parseRuns(
  text: string,
): readonly { readonly command: number; readonly milliseconds: number; readonly status: number }[] {
  return text
    .trim()
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [command, nanoseconds, status] = line.split(' ').map(Number);
      return { command: command!, milliseconds: nanoseconds! / 1e6, status: status! };
    });
}
