/**
 * Destroys a lab (a test cluster on this system). This also works for a lab that another process
 * started, and for a lab whose startup failed halfway.
 */
import { rmSync } from 'node:fs';
import { privatePaths } from '../../src/installation/private-directory.ts';
import { listNames, readText } from '../../src/os/read-files.ts';
import { jobStoreName, LAB_VARIABLE } from './configuration.ts';
import {
  descendantsOf,
  killProcessTrees,
  findByArguments,
  findByEnvironment,
  listProcesses,
  type ProcessIdentity,
  signalProcess,
  waitUntilExited,
} from './process-table.ts';
import { removeQuotas } from './cpu-quota.ts';
import { type LabState, readLabState } from './state-file.ts';

/**
 * Kills every process of the lab in `directory`, and removes its cgroups, job store and directory.
 * If that directory has no lab, or has been deleted, only kills the lab's remaining processes.
 *
 * @throws If the calling process itself runs inside the lab.
 */
export async function destroyLab(directory: string): Promise<void> {
  const state = readLabState(directory);
  const unrecorded = findUnrecordedProcesses(directory);
  const roots = [...(state?.processes ?? []), ...unrecorded];
  if (descendantsOf(listProcesses(), roots).some(({ pid }) => pid === process.pid)) {
    throw new Error(`the lab in ${directory} cannot be stopped by a command that runs inside it`);
  }
  if (state === undefined) return killProcessTrees(roots);

  await killHostNamespaces(state, unrecorded);
  await killProcessTrees(roots);
  await removeQuotas(directory);
  for (const store of state.hosts.map(jobStoreName).filter(Boolean)) {
    rmSync(`/var/tmp/dsh-${process.getuid!()}/jobs-${store}`, { recursive: true, force: true });
  }
  removeTransportRecords(`${directory}/`);
  rmSync(directory, { recursive: true, force: true });

  // The watchdog goes last, so that it takes over if this process is interrupted.
  if (state.watchdog && state.watchdog.pid !== process.pid) {
    await killProcessTrees([state.watchdog]);
  }
}

/** Removes the records that killed agents have left, if their sockets' paths start with `prefix`. */
export function removeTransportRecords(prefix: string): void {
  const directory = `${privatePaths.persistent()}/transports`;
  for (const path of listNames(directory).map((name) => `${directory}/${name}`)) {
    if (readText(path)?.includes(`"socketPath":"${prefix}`)) rmSync(path, { force: true });
  }
}

/**
 * Kills the hosts that have a PID namespace.
 *
 * When the init process of a PID namespace is killed, the kernel kills all other processes in the
 * namespace. Init cannot finish exiting until those processes have been reaped. Their parents
 * outside the namespace, such as nsenter, must therefore be neither stopped nor killed until init
 * has exited. Those parents are among `unrecorded`, so this function resumes any that are stopped.
 */
async function killHostNamespaces(
  state: LabState,
  unrecorded: readonly ProcessIdentity[],
): Promise<void> {
  const inits = state.processes.filter(({ role }) => role === 'host');
  if (inits.length === 0) return;
  for (const init of inits) signalProcess(init, 'SIGKILL');
  for (const each of unrecorded) signalProcess(each, 'SIGCONT');
  await waitUntilExited(inits);
}

/**
 * Finds the lab's processes that are neither listed in the state file nor descended from a listed
 * process, such as dsh agents and nsenter. They can be identified only by their own environment or
 * arguments. The result may also include listed processes.
 */
function findUnrecordedProcesses(directory: string): readonly ProcessIdentity[] {
  return [
    ...findByEnvironment(`${LAB_VARIABLE}=${directory}`),
    ...findByArguments((argv) =>
      argv.some(
        (argument, index) => argument.startsWith(`${directory}/`) && argv[index - 1] === '--agent',
      ),
    ),
  ];
}
