/**
 * Identifies the _submitters_ of a job to the job service: the process that has submitted or rerun it,
 * and all ancestors of that process. `dshctl wait --all` counts a finished job for each of them.
 *
 * That command takes the nearest of its own ancestors in the same session that is a submitter.
 * Having reported a job, it marks the job as known to that shell and its ancestors, which learn the
 * outcome from the shell's own status.
 */
import { readBootId } from '../../os/boot-id.ts';
import { listLineage, type ProcessStatus, readProcess } from '../../os/processes/process-tree.ts';

/** Returns the keys of a process and its ancestors. No other process has the same key, even after a reboot. */
export function listSubmitters(pid = process.pid): string[] {
  return readLineage(pid).map(formatKey);
}

/** Returns the keys of this process, and of its ancestors in the same session, such as a terminal's shell. */
export function listSessionAncestors(): string[] {
  const lineage = readLineage(process.pid);
  return lineage.filter(({ session }) => session === lineage[0]!.session).map(formatKey);
}

function readLineage(pid: number): ProcessStatus[] {
  return listLineage(pid).flatMap((each) => readProcess(each) ?? []);
}

function formatKey({ pid, startTicks }: ProcessStatus): string {
  return [readBootId(), pid, startTicks].join('-');
}
