/**
 * Daemonizes dshd for `dshd -b` and `dshctl up`.
 *
 * The daemon starts as a child process in a new session. The parent exits only when the child has
 * reported readiness or a startup error, so that a script can rely on the exit status.
 */
import { closeSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { startProcess } from './child-process.ts';
import { stdioWithoutInheritedDescriptors } from './inherited-descriptors.ts';
import { writeAll } from '../streams/print.ts';

/** The environment variable that tells the child on which file descriptor to report readiness. */
const REPORT_FD_VARIABLE = 'DSHD_REPORT_FD';
/**
 * The environment variable that tells the child with which option its user chooses ports, if that
 * is not one of dshd's.
 */
export const PORT_OPTION_VARIABLE = 'DSHD_PORT_OPTION';
const REPORT_FD = 3;
const READY = 'ready';

/** Runs dshd in the background, and returns its PID once it is ready. Rejects if it fails to start. */
export async function startInBackground(
  program: string,
  args: readonly string[],
  portOption?: string,
): Promise<number> {
  const devNull = openSync('/dev/null', 'r');
  const child = await startProcess([program, ...args], {
    detached: true,
    env: {
      ...process.env,
      [REPORT_FD_VARIABLE]: String(REPORT_FD),
      [PORT_OPTION_VARIABLE]: portOption,
    },
    stdio: [
      'ignore',
      'ignore',
      'ignore',
      'pipe',
      ...stdioWithoutInheritedDescriptors(REPORT_FD + 1, devNull),
    ],
  });

  const exitDescription = new Promise<string>((resolve) => {
    child.once('exit', (status, signal) => resolve(describeExit(status, signal)));
  });
  const report = await text(child.stdio[REPORT_FD] as Socket);
  if (report !== READY) throw new Error(report || (await exitDescription));

  child.unref();
  return child.pid!;
}

/** Describes the exit of a child that did not report an error itself. */
function describeExit(status: number | null, signal: NodeJS.Signals | null): string {
  return `dshd exited during startup with ${signal ?? `status ${status}`}`;
}

/**
 * Returns a function that reports readiness, or the given startup error, to the parent process.
 * Returns undefined unless this process was started by `startInBackground`.
 */
export function openReadinessPipe(): ((failure?: string) => void) | undefined {
  const descriptor = process.env[REPORT_FD_VARIABLE];
  if (descriptor === undefined) return undefined;
  delete process.env[REPORT_FD_VARIABLE];
  return (report = READY) => {
    writeAll(Number(descriptor), Buffer.from(report));
    closeSync(Number(descriptor));
  };
}
