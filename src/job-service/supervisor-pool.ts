/**
 * Provides supervisors. Forking Node.js costs more than the rest of a short job, so a supervisor
 * whose result is stored waits briefly for another task.
 */
import { JOB_SUPERVISOR_NAME } from '../core/names.ts';
import { startProcess } from '../os/processes/child-process.ts';
import { findNativeProgram } from '../os/native-programs.ts';

/** The task number that tells a supervisor to exit. */
export const NO_NEXT_TASK = 0;
const IDLE_MS = 200;

/** What to do if one of this service's own supervisors exits, by process ID. */
const exitHandlers = new Map<number, (cause: unknown) => void>();
/** The function that gives an idle supervisor its next task, by process ID. */
const idle = new Map<number, (taskNumber: number) => void>();

/**
 * Assigns a task to a supervisor, and returns its process ID. The supervisor runs nothing until it
 * has reported and that is stored (`handleReport`).
 *
 * @throws If no supervisor is idle, and a new one cannot be started.
 */
export async function assignSupervisor(
  taskNumber: number,
  onExit: (cause: unknown) => void,
): Promise<number> {
  const [idlePid] = idle.keys();
  const pid = idlePid ?? (await spawnSupervisor(taskNumber));
  exitHandlers.set(pid, onExit);
  idle.get(pid)?.(taskNumber);
  return pid;
}

async function spawnSupervisor(taskNumber: number): Promise<number> {
  const child = await startProcess([findNativeProgram('dsh'), String(taskNumber)], {
    argv0: JOB_SUPERVISOR_NAME,
    detached: true,
    stdio: 'ignore',
    cwd: '/',
  });
  const pid = child.pid!;
  child.on('exit', (status, signal) => {
    idle.get(pid)?.(NO_NEXT_TASK);
    exitHandlers.get(pid)?.(signal ?? status);
    exitHandlers.delete(pid);
  });
  return pid;
}

/** Resolves to a supervisor's next task, or to `NO_NEXT_TASK`. One from an earlier service gets none. */
export async function waitForNextTask(pid: number): Promise<number> {
  if (!exitHandlers.has(pid)) return NO_NEXT_TASK;
  exitHandlers.set(pid, () => {});
  return new Promise((resolve) => {
    const timer = setTimeout(assign, IDLE_MS, NO_NEXT_TASK);
    function assign(taskNumber: number): void {
      clearTimeout(timer);
      idle.delete(pid);
      resolve(taskNumber);
    }
    idle.set(pid, assign);
  });
}
