/** Ends a lab, whichever program started it, even if its start was not complete. */
import { rmSync } from 'node:fs';
import { LAB_VARIABLE } from './configuration.ts';
import {
  descendantsOf,
  endTrees,
  findByArguments,
  findByVariable,
  listProcesses,
  type ProcessIdentity,
  signalProcess,
  waitUntilGone,
} from './process-table.ts';
import { removeQuotas } from './cpu-quota.ts';
import { type LabRecord, readRecord } from './state-file.ts';

/**
 * Ends every process of the lab in `directory` and removes the directory. Does nothing where there
 * is no lab, so it may be called twice.
 */
export async function endLab(directory: string): Promise<void> {
  const record = readRecord(directory);
  if (record === undefined) return;
  const stragglers = findStragglers(directory);
  const roots = [...record.processes, ...stragglers];
  if (descendantsOf(listProcesses(), roots).some(({ pid }) => pid === process.pid)) {
    throw new Error(`the lab in ${directory} cannot be ended by a command that runs on it`);
  }
  await endMachines(record, stragglers);
  await endTrees(roots);
  await removeQuotas(directory);
  rmSync(directory, { recursive: true, force: true });
}

/**
 * When the first process of a machine (a pid namespace) is killed, the kernel kills all others in
 * it. The first process then waits until their parents have reaped them. Parents outside the
 * namespace, such as nsenter, must therefore be neither stopped nor killed before that.
 */
async function endMachines(
  record: LabRecord,
  stragglers: readonly ProcessIdentity[],
): Promise<void> {
  const machines = record.processes.filter(({ program }) => program === 'machine');
  if (machines.length === 0) return;
  for (const machine of machines) signalProcess(machine, 'SIGKILL');
  for (const straggler of stragglers) signalProcess(straggler, 'SIGCONT');
  await waitUntilGone(machines);
}

/**
 * Background programs of users: their parent has ended, so they are found by their environment or
 * arguments.
 */
function findStragglers(directory: string): readonly ProcessIdentity[] {
  return [
    ...findByVariable(`${LAB_VARIABLE}=${directory}`),
    ...findByArguments((words) =>
      words.some((word, index) => word.startsWith(directory) && words[index - 1] === '--agent'),
    ),
  ];
}
