/** Times whole processes with `time-process.c`, interleaving the commands that are compared. */
import { existsSync } from 'node:fs';
import { execa } from 'execa';
import type { Lab } from '../lab/cluster.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import type { BenchContext } from './context.ts';
import { BUILD_TIMEOUT_MS } from './source-tree.ts';

/** A command to time. */
export interface TimedCommand {
  readonly argv: readonly string[];
  /** The interval N, if the command runs only in every Nth round. Use it for slow commands. */
  readonly every?: number;
}

/** The commands to compare, by name, and how often and where to run them. */
export interface TimingPlan<Name extends string> {
  readonly commands: Readonly<Partial<Record<Name, TimedCommand>>>;
  readonly rounds: number;
  readonly directory?: string | undefined;
}

/**
 * Runs the commands interleaved on a host.
 *
 * @returns The duration of each run in milliseconds, by name. The list is empty for a name whose
 *   command is `undefined`.
 * @throws If a command fails. The error includes the stderr of all commands.
 */
export async function timeInterleaved<Name extends string>(
  context: BenchContext,
  lab: Lab,
  host: string,
  { commands, rounds, directory }: TimingPlan<Name>,
): Promise<Readonly<Record<Name, readonly number[]>>> {
  const timingProgram = await buildHelper(context, 'time-process');
  const defined = (Object.entries(commands) as [Name, TimedCommand | undefined][]).filter(
    ([, each]) => each,
  );
  const commandArguments = defined.flatMap(([, each]) => [`:${each!.every ?? 1}`, ...each!.argv]);
  const { status, stdout, stderr } = await lab.runFrom(
    host,
    [timingProgram, `${rounds}`, ...commandArguments],
    {
      directory,
      timeoutMs: BUILD_TIMEOUT_MS,
    },
  );
  const runs = parseRuns(stdout);
  const failed = runs.find((run) => run.status !== 0);
  if (status !== 0 || failed) {
    const commandLine = failed ? defined[failed.commandIndex]![1]!.argv.join(' ') : timingProgram;
    throw new Error(`${commandLine}: wait status ${failed?.status ?? status}: ${stderr.trim()}`);
  }
  const samples = defined.map(([name], index) => [
    name,
    runs
      .filter(({ commandIndex }) => commandIndex === index)
      .map(({ milliseconds }) => milliseconds),
  ]);
  const emptySamples = Object.keys(commands).map((name) => [name, []]);
  return Object.fromEntries([...emptySamples, ...samples]) as Record<Name, readonly number[]>;
}

/**
 * Compiles `tools/bench/NAME.c` unless the current benchmark has already compiled it, and returns
 * the program's path.
 */
async function buildHelper({ directory }: BenchContext, name: string): Promise<string> {
  const program = `${directory}/${name}`;
  if (existsSync(program)) return program;
  const source = `${projectDirectory}/tools/bench/${name}.c`;
  await execa`cc -O2 -o ${program} ${source}`;
  return program;
}

function parseRuns(text: string): readonly {
  readonly commandIndex: number;
  readonly milliseconds: number;
  readonly status: number;
}[] {
  return text
    .trim()
    .split('\n')
    .filter(Boolean)
    .map((line) => {
      const [commandIndex, nanoseconds, status] = line.split(' ').map(Number);
      return { commandIndex: commandIndex!, milliseconds: nanoseconds! / 1e6, status: status! };
    });
}
