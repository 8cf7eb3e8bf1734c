/**
 * The agent's part in one command's runtime history. The client stores the history. The agent adds
 * which nodes have the command's files, and measures remote runs.
 */
import { open } from 'node:fs/promises';
import { measureRemoteRun, toPastRuns } from '../../core/placement/remote-overhead.ts';
import { deriveDryCompilation } from '../../core/text/compiler-command.ts';
import { peekArguments } from '../../core/wire/command.ts';
import type { CommandProfile } from '../../core/wire/command-profile.ts';
import type { Frame } from '../../core/wire/frame.ts';
import { decodeHistoryEntry, readCheck, replaceRunMs } from '../../core/wire/history-entry.ts';
import type { HistorySlot } from '../../core/wire/request.ts';
import type { JobRequest } from '../request.ts';
import type { WarmNodes } from './warm-nodes.ts';

/** Follows one command for its runtime history. */
export interface CommandHistory {
  /** For a build command that compiles, a compilation without any effect. */
  readonly dryCompilation: readonly string[] | undefined;
  /** Names the command's files in `WarmNodes`. Undefined if every warm node has what it needs. */
  readonly cacheKey: string | undefined;
  /** Returns what placement needs to know, or undefined if the user has named the nodes. */
  getProfile(): CommandProfile | undefined;
  /** Starts measuring an attempt on a remote node. */
  startRemoteRun(node: string, rttMs: number): void;
  /** Observes a frame from the client or the runner. */
  observe(frame: Frame): void;
  /** Ends the attempt, which has succeeded. Returns the frame for the client, if the run counts. */
  finishRemoteRun(): Frame | undefined;
  /** Starts timing a command that the client runs itself. */
  startLocalRun(): void;
  /**
   * Ends the local run. A client that has replaced itself with the command can neither report its
   * outcome nor update the history. The run may have failed, so it can only make the command longer.
   */
  finishLocalRun(hasOutcome: boolean): void;
}

const KEYBOARD_STREAM = 3;
/** Only this much of a build command is searched for a compiler. */
const COMPILATION_BYTES_MAX = 16_384;

/** Returns undefined if the request has no place in the history. */
export function createCommandHistory(
  request: JobRequest,
  warmNodes: WarmNodes,
): CommandHistory | undefined {
  const slot = request.history;
  if (!slot) return undefined;
  const { isBuild } = slot;
  const entry = decodeHistoryEntry(slot.entry);
  const pastRuns = entry && toPastRuns(entry, isBuild);
  const dryCompilation = isBuild ? findDryCompilation(request) : undefined;
  const cacheKey = isBuild ? dryCompilation?.[0] : `${slot.offset} ${readCheck(slot.entry)}`;
  let remoteRun: ReturnType<typeof createRemoteRun> | undefined;
  let localStartMs: number | undefined;

  return {
    dryCompilation,
    cacheKey,
    getProfile: () =>
      request.only.length === 0 && (isBuild || pastRuns)
        ? { isBuild, pastRuns, cachedNodes: warmNodes.list(cacheKey) }
        : undefined,
    startRemoteRun(node, rttMs) {
      remoteRun = createRemoteRun(node, rttMs, warmNodes.list(cacheKey).includes(node));
    },
    observe(frame) {
      if (!remoteRun) return;
      if (frame.type === 'usage') remoteRun.cpuMs = frame.cpuMs;
      else if (frame.type === 'file-wait') Object.assign(remoteRun, frame);
      else if (frame.type !== 'data') return;
      // The time of an interactive session says nothing about the next one.
      else if (frame.stream === KEYBOARD_STREAM) remoteRun = undefined;
      else remoteRun.streamBytes += frame.bytes.length;
    },
    finishRemoteRun() {
      if (!remoteRun) return undefined;
      if (cacheKey !== undefined) warmNodes.recordCached(remoteRun.node, cacheKey);
      const elapsedMs = performance.now() - remoteRun.startMs;
      return { type: 'measurement', ...measureRemoteRun({ elapsedMs, ...remoteRun }, entry) };
    },
    startLocalRun: () => void (localStartMs = performance.now()),
    finishLocalRun(hasOutcome) {
      const runMs = localStartMs === undefined || hasOutcome ? 0 : performance.now() - localStartMs;
      localStartMs = undefined;
      // The history is only a hint, so a failure does not matter.
      if (entry && runMs > 2 * entry.runMs) writeRunMs(slot, runMs).catch(() => {});
    },
  };
}

function findDryCompilation({ command }: JobRequest): string[] | undefined {
  const argv = peekArguments(command, COMPILATION_BYTES_MAX);
  return deriveDryCompilation(argv.map((argument) => Buffer.from(argument).toString()));
}

function createRemoteRun(node: string, rttMs: number, isCached: boolean) {
  const counts = { cpuMs: 0, streamBytes: 0, waitMs: 0, requestCount: 0, changeCount: 0 };
  return { node, rttMs, isCached, startMs: performance.now(), ...counts };
}

async function writeRunMs({ path, offset, entry }: HistorySlot, runMs: number): Promise<void> {
  const file = await open(path, 'r+');
  await file.write(replaceRunMs(entry, runMs), 0, entry.length, offset).finally(() => file.close());
}
