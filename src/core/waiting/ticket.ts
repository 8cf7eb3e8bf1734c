/** A waiting request: what it needs, as nodes know it and as users read it. */
import type { Gpu } from '../gpus.ts';
import type { Wishes } from '../wire/wishes.ts';

/** What a request needs from one node, all at the same time. */
export interface Need {
  readonly cpus: number;
  readonly memoryBytes: number;
  readonly isHeld?: true;
  readonly gpus: number;
  /** Memory that each of the GPUs must have. */
  readonly gpuMemoryBytes: number;
}

export interface Ticket {
  /** The number of its dispatcher for the job. */
  readonly job: number;
  readonly need: Need;
  /** A duration, so that no clocks are compared. */
  readonly waitedMs: number;
  /** What this node frees is kept for the request until it has enough. */
  readonly isClaim: boolean;
}

export function needOf({ cpus, memoryBytes, isHeld, wait }: Wishes): Need {
  return {
    cpus,
    memoryBytes,
    gpus: wait?.gpus ?? 0,
    gpuMemoryBytes: wait?.gpuMemoryBytes ?? 0,
    ...(isHeld && { isHeld }),
  };
}

/** Whether several releases may be needed for it. Others get the next thing that is freed. */
export function isLarge({ cpus, memoryBytes, gpus }: Need): boolean {
  return gpus > 1 || cpus > 1 || memoryBytes > 0;
}

/** `2 GPUs of 40G`, `16 CPUs and 64G of memory`, or just `a CPU`. */
export function describeNeed({ cpus, memoryBytes, gpus, gpuMemoryBytes }: Need): string {
  const size = (bytes: number): string => `${Number((bytes / 2 ** 30).toFixed(1))}G`;
  const of = gpuMemoryBytes > 0 ? ` of ${size(gpuMemoryBytes)}` : '';
  const parts = [
    ...(gpus > 0 ? [`${gpus} GPU${gpus > 1 ? 's' : ''}${of}`] : []),
    ...(cpus > 1 ? [`${cpus} CPUs`] : []),
    ...(memoryBytes > 0 ? [`${size(memoryBytes)} of memory`] : []),
  ];
  return parts.length === 0 ? 'a CPU' : parts.join(' and ');
}

/** @param ahead how many requests of this node came first. */
export function describeWait(need: Need, ahead: number, places: string): string {
  const line =
    ahead === 0 ? '' : `, behind ${ahead} other request${ahead > 1 ? 's' : ''} from this machine`;
  return `${describeNeed(need)}${need.gpus === 0 ? '' : line}${places}`;
}

/** @param gpus of the nodes that may serve a request, with their names. */
export function describePlaces(gpus: readonly (readonly [string, readonly Gpu[]])[]): string {
  const free = gpus.map(([node, list]) => {
    const count = list.filter(({ state }) => state === 'free').length;
    return `${count} of ${list.length} free at ${node}`;
  });
  const places = free.slice(0, NODES_MAX).join(', ') + (free.length > NODES_MAX ? ', ...' : '');
  return places === '' ? '' : `: ${places}`;
}

const NODES_MAX = 3;
