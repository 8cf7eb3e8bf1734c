/** `dshctl output`: prints what detached jobs have printed, and waits for their end. */
import { closeSync, openSync, readSync, statSync, watch } from 'node:fs';
import { exitStatuses as dshStatuses } from '../../core/outcome.ts';
import { createCommand, exitStatuses, failure } from '../command.ts';
import { printBytes, say } from '../output.ts';
import { type DetachedJob, readDetachedJob, watchEnd } from '../../node/detached.ts';
import { onNodesOf } from './on-node.ts';

export const command = createCommand({
  options: [
    { name: 'follow', short: 'f', help: 'keep printing until the job ends, and exit as it does' },
  ],
  notes: `Output is kept for 30 days: up to 1 GiB of a job, and 4 GiB of all that ended.

With -f, ^C leaves the job running. The exit status is that of the job, 128+S if
signal S killed it, or 123 if nobody knows how it ended. Of several jobs, the
first that failed counts.`,
  run: ({ values: { follow }, words }) =>
    onNodesOf(words, follow ? ['output', '-f'] : ['output'], (job, self) =>
      showOutput(self, job, follow),
    ),
});

async function showOutput(node: string, name: string, isFollowed: boolean): Promise<number> {
  const job = readDetachedJob(name);
  if (!job) {
    const next = 'dshctl jobs --all lists those that run';
    throw failure(`there is no detached job ${node}:${name}; ${next}`, exitStatuses.failed);
  }
  await printOutput(job, isFollowed);
  return isFollowed ? statusOf(name) : exitStatuses.done;
}

/** The end of a job as a shell reports it. */
function statusOf(name: string): number {
  const state = readDetachedJob(name)?.state;
  if (state && 'status' in state) return state.status;
  if (state?.kind === 'killed') return 128 + state.signal;
  // Nobody reads the output any more.
  if (state?.kind === 'running') return exitStatuses.done;
  say(`${name}: nobody knows how it ended; the machine was restarted, or its keeper was killed`);
  return dshStatuses.lost;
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
