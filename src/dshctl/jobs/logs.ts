/** Implements `dshctl logs`, which prints the output of detached jobs. */
import { closeSync, openSync, readSync, statSync, watch } from 'node:fs';
import { type DetachedJob, watchExit } from '../../system/detached-jobs.ts';
import { exitStatuses } from '../exit-status.ts';
import { printBytes, printDiagnostic } from '../output.ts';
import type { JobId } from './job-id.ts';
import { runOnSubmittingNodes } from './submitting-node.ts';
import { explainResults, findDetachedJob, readWaitResult } from './wait.ts';

/** Prints the log of each job. With `follow`, returns the status of the first job that failed. */
export function logs(ids: readonly JobId[], { follow = false }): Promise<number> {
  return runOnSubmittingNodes(ids, follow ? ['logs', '-f'] : ['logs'], async (jobId, localNode) => {
    await printLog(findDetachedJob(localNode, jobId), follow);
    const result = readWaitResult(localNode, jobId);
    // With --follow, the job can still be running at this point only if the reader of stdout has
    // closed the pipe.
    if (!follow || result.status === null) return exitStatuses.success;
    // A failed job's log normally explains the failure, so only an unknown exit status needs a
    // message.
    if (result.state === 'unknown') explainResults([result]);
    return result.status;
  });
}

/** Prints a job's log. With `shouldFollow`, continues until the job finishes. */
async function printLog(job: DetachedJob, shouldFollow: boolean): Promise<void> {
  const changes = watchDirectory(job.directory);
  let isFinished = !shouldFollow;
  const exitWatcher = watchExit(job, () => {
    isFinished = true;
    changes.notify();
  });
  let offset = 0;
  try {
    for (;;) {
      // Read `isFinished` before the log, so that the job's last output is not missed.
      const isLastPass = isFinished;
      const newOffset = copyLog(job.directory, offset);
      if (newOffset === undefined) return;
      if (isLastPass) return warnIfTruncated(job);
      offset = newOffset;
      await changes.next();
    }
  } finally {
    changes.close();
    exitWatcher.close();
  }
}

function warnIfTruncated({ id, directory }: DetachedJob): void {
  // The supervisor marks a truncated log by removing its write permission.
  if ((statSync(`${directory}/output`).mode & 0o200) !== 0) return;
  printDiagnostic(
    `${id}: the log is incomplete, because the disk was full or the size limit was reached`,
  );
}

interface DirectoryWatcher {
  notify(): void;
  /** Resolves on the next change, or immediately if there was one since the previous call. */
  next(): Promise<void>;
  close(): void;
}

function watchDirectory(directory: string): DirectoryWatcher {
  let hasChanged = false;
  let wake: () => void = () => {};
  const notify = (): void => {
    hasChanged = true;
    wake();
  };
  const watcher = watch(directory, notify);
  return {
    notify,
    async next() {
      if (!hasChanged) await new Promise<void>((resolve) => (wake = resolve));
      hasChanged = false;
    },
    close: () => watcher.close(),
  };
}

const CHUNK_BYTES = 65_536;

/**
 * Copies the log to stdout from an offset. Returns the new offset, or undefined if stdout is
 * closed.
 */
function copyLog(directory: string, startOffset: number): number | undefined {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const file = openSync(`${directory}/output`, 'r');
  let offset = startOffset;
  let length = -1;
  let hasReader = true;
  while (length !== 0 && hasReader) {
    length = readSync(file, chunk, 0, CHUNK_BYTES, offset);
    hasReader = printBytes(chunk.subarray(0, length));
    offset += length;
  }
  closeSync(file);
  return hasReader ? offset : undefined;
}
