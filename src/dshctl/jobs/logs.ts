/** `dshctl logs`: prints the output of detached jobs. */
import { closeSync, openSync, readSync, statSync, watch } from 'node:fs';
import { type DetachedJob, watchEnd } from '../../system/detached-jobs.ts';
import { exitStatuses } from '../exit-status.ts';
import { printBytes, say } from '../output.ts';
import type { JobId } from './job-id.ts';
import { onNodesOf } from './submitting-node.ts';
import { explainResults, findDetachedJob, readResult } from './wait.ts';

/** With `follow`, returns the status of the first job that failed. */
export function logs(ids: readonly JobId[], { follow = false }): Promise<number> {
  return onNodesOf(ids, follow ? ['logs', '-f'] : ['logs'], async (name, localNode) => {
    await printOutput(findDetachedJob(localNode, name), follow);
    const result = readResult(localNode, name);
    // A followed job is still running only if the reader has closed the pipe.
    if (!follow || result.status === null) return exitStatuses.done;
    // The log itself explains any other failure.
    if (result.state === 'unknown') explainResults([result]);
    return result.status;
  });
}

/** @param isFollowed print on until the job ends. */
async function printOutput(job: DetachedJob, isFollowed: boolean): Promise<void> {
  const changes = watchFolder(job.folder);
  let hasEnded = !isFollowed;
  const end = watchEnd(job, () => {
    hasEnded = true;
    changes.note();
  });
  let at = 0;
  try {
    for (;;) {
      // Asked first, so that what the job prints last is not missed.
      const isLast = hasEnded;
      const copied = copyFrom(job.folder, at);
      if (copied === undefined) return;
      if (isLast) return tellLoss(job);
      at = copied;
      await changes.next();
    }
  } finally {
    changes.close();
    end.close();
  }
}

function tellLoss({ name, folder }: DetachedJob): void {
  // The keeper takes away the right to write.
  if ((statSync(`${folder}/output`).mode & 0o200) !== 0) return;
  say(`${name}: some of its output is lost: the disk was full, or there was too much of it`);
}

interface Changes {
  note(): void;
  /** Resolves at once if something has changed since the last call. */
  next(): Promise<void>;
  close(): void;
}

function watchFolder(folder: string): Changes {
  let hasChanged = false;
  let wake: () => void = () => {};
  const note = (): void => {
    hasChanged = true;
    wake();
  };
  const watcher = watch(folder, note);
  return {
    note,
    async next() {
      if (!hasChanged) await new Promise<void>((resolve) => (wake = resolve));
      hasChanged = false;
    },
    close: () => watcher.close(),
  };
}

const PIECE_BYTES = 65_536;

/** Returns the offset behind the last byte; undefined if nobody reads it. */
function copyFrom(folder: string, from: number): number | undefined {
  const piece = Buffer.alloc(PIECE_BYTES);
  const file = openSync(`${folder}/output`, 'r');
  let at = from;
  let length = -1;
  let isRead = true;
  while (length !== 0 && isRead) {
    length = readSync(file, piece, 0, PIECE_BYTES, at);
    isRead = printBytes(piece.subarray(0, length));
    at += length;
  }
  closeSync(file);
  return isRead ? at : undefined;
}
