/**
 * Provides supervisors. Forking Node.js costs more than the rest of a short job, so a supervisor
 * whose result is stored waits briefly for another task.
 */
import { spawn } from 'node:child_process';
import { JOB_SUPERVISOR_NAME } from '../core/names.ts';
import { findNativeProgram } from '../system/native-programs.ts';

const IDLE_MS = 200;

/** What to do if one of this service's own supervisors exits, by process ID. */
const exitHandlers = new Map<number | undefined, (cause: unknown) => void>();
/** The function that gives an idle supervisor its next task, by process ID. */
const idle = new Map<number, (taskNumber: number) => void>();

/**
 * Assigns a task to a supervisor, and returns its process ID. The supervisor runs nothing until it
 * has reported and that is stored (`handleReport`).
 */
export function assignSupervisor(
  taskNumber: number,
  onExit: (cause: unknown) => void,
): number | undefined {
  const [pid = spawnSupervisor(taskNumber, onExit)] = idle.keys();
  if (pid === undefined) return undefined;
  exitHandlers.set(pid, onExit);
  idle.get(pid)?.(taskNumber);
  return pid;
}

function spawnSupervisor(
  taskNumber: number,
  onError: (cause: unknown) => void,
): number | undefined {
  try {
    const options = {
      argv0: JOB_SUPERVISOR_NAME,
      detached: true,
      stdio: 'ignore',
      cwd: '/',
    } as const;
    const child = spawn(findNativeProgram('dsh'), [String(taskNumber)], options);
    child.on('error', onError).on('exit', (status, signal) => {
      idle.get(child.pid!)?.(0);
      exitHandlers.get(child.pid)?.(signal ?? status);
      exitHandlers.delete(child.pid);
    });
    return child.pid;
  } catch (error) {
    onError(error);
    return undefined;
  }
}

/** Resolves to a supervisor's next task, or to 0. One from an earlier service gets none. */
export async function waitForNextTask(pid: number): Promise<number> {
  if (!exitHandlers.has(pid)) return 0;
  exitHandlers.set(pid, () => {});
  return new Promise((resolve) => {
    const timer = setTimeout(assign, IDLE_MS, 0);
    function assign(taskNumber: number): void {
      clearTimeout(timer);
      idle.delete(pid);
      resolve(taskNumber);
    }
    idle.set(pid, assign);
  });
}
