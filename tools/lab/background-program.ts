/** Starts a program in the background, and waits until it is ready. */
import { spawn } from 'node:child_process';
import { closeSync, openSync, readFileSync } from 'node:fs';
import { isAlive, type ProcessIdentity, readProcess } from './process-table.ts';
import { waitUntil } from './wait.ts';

/** How to start a background program, and how to detect that it is ready. */
export interface ProgramSpec {
  readonly file: string;
  readonly arguments: readonly string[];
  readonly environment: NodeJS.ProcessEnv;
  /** The file to which stdout and stderr are appended. */
  readonly log: string;
  /** How long the program may take to become ready. Default: one minute. */
  readonly startupTimeoutMs?: number;
  isReady(): Promise<boolean>;
}

/**
 * Starts `program` as a session leader, so that ^C at the terminal does not reach it. Only the
 * process that started the lab (the simulated cluster) receives ^C, and that process tears the lab
 * down in the right order.
 *
 * This function uses `spawn` rather than execa, because the program may outlive the current process
 * and nothing awaits its result.
 *
 * @throws If the program cannot be executed.
 */
export function startProgram(program: ProgramSpec): ProcessIdentity {
  const logFd = openSync(program.log, 'a');
  const child = spawn(program.file, program.arguments, {
    env: program.environment,
    stdio: ['ignore', logFd, logFd],
    detached: true,
  });
  closeSync(logFd);
  child.on('error', () => {});
  child.unref();
  // /proc has an entry for the child even if it has already exited, because it remains a zombie
  // until Node.js returns to the event loop.
  const entry = child.pid === undefined ? undefined : readProcess(child.pid);
  if (entry === undefined) throw new Error(`cannot start ${program.file}`);
  return entry;
}

/**
 * Waits until `program` is ready.
 *
 * @throws As soon as the program exits or its startup times out. The error includes the tail of
 *   the program's log.
 */
export async function waitUntilReady(
  program: ProgramSpec,
  identity: ProcessIdentity,
): Promise<void> {
  try {
    await waitUntil(
      'the program to become ready',
      async () => {
        if (!isAlive(identity)) throw new Error('exited during startup');
        return program.isReady();
      },
      program.startupTimeoutMs,
    );
  } catch (error) {
    throw createStartupError(program, (error as Error).message, { cause: error });
  }
}

/**
 * Creates an error that includes the tail of the program's log, because the log may be deleted
 * before the error is read.
 */
export function createStartupError(
  program: ProgramSpec,
  reason: string,
  options?: ErrorOptions,
): Error {
  const commandLine = [program.file, ...program.arguments].join(' ');
  return new Error(
    `${commandLine}: ${reason}; its log ends with:\n${lastLines(program.log)}`,
    options,
  );
}

function lastLines(file: string): string {
  return readFileSync(file, 'utf8').trimEnd().split('\n').slice(-20).join('\n');
}
