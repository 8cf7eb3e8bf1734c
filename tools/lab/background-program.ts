/** Starts one program of a host in the background and waits until it serves. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { isAlive, type ProcessIdentity, readProcess } from './process-table.ts';
import { DEADLINE_MS, waitUntil } from './wait.ts';

export interface Program {
  readonly file: string;
  readonly arguments: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** Both stdout and stderr are appended here. */
  readonly log: string;
  isReady(): Promise<boolean>;
}

/**
 * Starts `program` as a session leader, so that ^C at the terminal does not reach it. The program
 * that uses the lab gets ^C and ends the lab in the right order.
 *
 * This uses `spawn`, not execa: the program outlives its caller, and nobody awaits its result.
 */
export function startProgram(program: Program): ProcessIdentity {
  const log = openSync(program.log, 'a');
  const child = spawn(program.file, program.arguments, {
    env: program.environment,
    stdio: ['ignore', log, log],
    detached: true,
  });
  closeSync(log);
  child.on('error', () => {});
  child.unref();
  // Even if it has ended already, it stays a zombie until Node.js returns to the event loop.
  const entry = child.pid === undefined ? undefined : readProcess(child.pid);
  if (entry === undefined) throw new Error(`cannot start ${program.file}`);
  return entry;
}

/** Waits until `program` serves. If it ends instead, fails at once with the end of its log. */
export async function waitUntilReady(
  program: Program,
  identity: ProcessIdentity,
  deadlineMs: number = DEADLINE_MS,
): Promise<void> {
  try {
    await waitUntil(
      'it to be ready',
      async () => {
        if (!isAlive(identity)) throw new Error('it ended');
        return program.isReady();
      },
      deadlineMs,
    );
  } catch (error) {
    throw explainFailure(program, (error as Error).message);
  }
}

/** Returns the reason and the end of the log, since the log may be deleted before anyone reads the error. */
export function explainFailure(program: Program, reason: string): Error {
  const what = [program.file, ...program.arguments].join(' ');
  return new Error(`${what}: ${reason}; it said:\n${lastLines(program.log)}`);
}

function lastLines(file: string): string {
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-20).join('\n');
}
