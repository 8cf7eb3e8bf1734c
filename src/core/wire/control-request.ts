/** Reads a line of the daemon's Unix socket: a request, or the reason why it is not one. */
import { cleanText } from '../text/text-table.ts';
import {
  type JobLabel,
  LABEL_COMMAND_MAX,
  LABEL_OUTCOME_MAX,
  LABEL_USER_MAX,
  type WaitWishes,
  type Wishes,
} from './wishes.ts';
import type { ControlRequest } from './control.ts';
import { GPUS_MAX } from './gpu-list.ts';

const NAMES_MAX = 4096;
/** The least that a packet can state. Jobs without weight could fill a node's memory unseen. */
export const CPUS_MIN = 1 / 8;
export const CPUS_MAX = 4096;

export type DecodedRequest =
  | { readonly ok: true; readonly request: ControlRequest }
  | { readonly ok: false; readonly reason: string; readonly id?: number };

export function decodeControlRequest(line: string): DecodedRequest {
  let value: unknown;
  try {
    value = JSON.parse(line);
  } catch {
    return { ok: false, reason: 'not a line of JSON' };
  }
  if (!isObject(value)) return { ok: false, reason: 'not a JSON object' };
  const request = readRequest(value);
  if (request) return { ok: true, request };
  const { op, id } = value;
  const reason = `malformed request, op ${JSON.stringify(op)}`;
  return isCount(id) ? { ok: false, reason, id } : { ok: false, reason };
}

type JsonObject = { readonly [key: string]: unknown };

function readRequest(value: JsonObject): ControlRequest | undefined {
  const { op, id, job } = value;
  switch (op) {
    case 'place': {
      const wishes = readWishes(value['wishes']);
      const label = readLabel(value['label']);
      return isCount(id) && wishes ? { op, id, wishes, ...(label && { label }) } : undefined;
    }
    case 'nodes':
    case 'counters':
    case 'jobs':
    case 'about':
    case 'drain':
    case 'undrain':
      return isCount(id) ? { op, id } : undefined;
    case 'explain':
      return isCount(id) && isCount(job) ? { op, id, job } : undefined;
    case 'started': {
      const { pid } = value;
      if (!isCount(job)) return undefined;
      return isProcess(pid) ? { op, job, pid } : { op, job };
    }
    case 'ended': {
      const outcome = readText(value['outcome'], LABEL_OUTCOME_MAX);
      if (!isCount(job)) return undefined;
      const { pid } = value;
      return { op, job, ...(outcome !== '' && { outcome }), ...(isProcess(pid) && { pid }) };
    }
    case 'resume': {
      const { node, cpus, memoryBytes, runMs, pid } = value;
      const label = readLabel(value['label']);
      if (!isCount(id) || typeof node !== 'string' || !isCpus(cpus)) return undefined;
      if (!isCount(memoryBytes) || !isCount(runMs)) return undefined;
      const known = { ...(isProcess(pid) && { pid }), ...(label && { label }) };
      return { op, id, node, cpus, memoryBytes, runMs, ...known, ...readHold(value) };
    }
    case 'unreachable':
      return isCount(job) ? { op, job } : undefined;
    default:
      return undefined;
  }
}

/** A label is only displayed, so a malformed one is left out and the job is not refused. */
function readLabel(value: unknown): JobLabel | undefined {
  if (!isObject(value)) return undefined;
  const { callerPid, detached } = value;
  return {
    user: readText(value['user'], LABEL_USER_MAX),
    command: readText(value['command'], LABEL_COMMAND_MAX),
    ...(isProcess(callerPid) && { callerPid }),
    ...(detached !== undefined && { detached: readText(detached, LABEL_USER_MAX) }),
  };
}

function readText(value: unknown, charactersMax: number): string {
  return typeof value === 'string' ? cleanText(value, charactersMax) : '';
}

function readWishes(value: unknown): Wishes | undefined {
  if (!isObject(value)) return undefined;
  const { only, exclude, cpus, memoryBytes } = value;
  if (!isNames(only) || !isNames(exclude)) return undefined;
  if (!isCpus(cpus) || !isCount(memoryBytes)) return undefined;
  const wait = value['wait'] === undefined ? undefined : readWait(value['wait']);
  if (wait === undefined && value['wait'] !== undefined) return undefined;
  return {
    only,
    exclude,
    cpus,
    memoryBytes,
    ...(wait && { wait }),
    ...(wait?.gpus === 0 && readHold(value)),
  };
}

function readHold({ isHeld }: JsonObject): Pick<Wishes, 'isHeld'> {
  return isHeld === true ? { isHeld } : {};
}

function readWait(value: unknown): WaitWishes | undefined {
  if (!isObject(value)) return undefined;
  const { gpus, gpuMemoryBytes, limitMs, waitedMs } = value;
  if (!isCount(gpus) || gpus > GPUS_MAX || !isCount(gpuMemoryBytes)) return undefined;
  if (!isCount(waitedMs) || !(limitMs === undefined || isCount(limitMs))) return undefined;
  const isPart = value['isPart'] === true && gpus === 1;
  return {
    gpus,
    gpuMemoryBytes,
    waitedMs,
    ...(isPart && { isPart }),
    ...(limitMs !== undefined && { limitMs }),
  };
}

function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isNames(value: unknown): value is readonly string[] {
  return (
    Array.isArray(value) &&
    value.length <= NAMES_MAX &&
    value.every((name) => typeof name === 'string')
  );
}

function isCpus(value: unknown): value is number {
  return typeof value === 'number' && value >= CPUS_MIN && value <= CPUS_MAX;
}

/** Linux process ids go up to 2^22. */
function isProcess(value: unknown): value is number {
  return isCount(value) && value > 0 && value <= 2 ** 22;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
