/** Daemons in virtual time on nodes with GPUs, and the answers to requests that wait. */
import type { OwnGpu } from '../../src/core/gpus.ts';
import type { ControlReply } from '../../src/core/wire/control.ts';
import type { WaitWishes } from '../../src/core/wire/wishes.ts';
import { anywhere, createVirtualCluster, type VirtualCluster } from './virtual-cluster.ts';

type Placed = Extract<ControlReply, { op: 'placed' }>;

/** As dshd does while it is in use. */
const SAMPLE_MS = 200;

/** Nodes g1, g2... with so many GPUs each, and the requests of their clients. */
export function createGpuCluster(counts: readonly number[], seed = 1): GpuCluster {
  const names = counts.map((_, index) => `g${index + 1}`);
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })), seed });
  const replies = new Map<number, ControlReply[]>();
  let lastId = 1000;
  cluster.onReply = (reply) => {
    const id = 'id' in reply ? (reply.id ?? 0) : 0;
    replies.set(id, [...(replies.get(id) ?? []), reply]);
  };
  let locks: ReadonlySet<string> = new Set();
  const sample = (): void => {
    for (const [index, name] of names.entries()) {
      if (counts[index] === 0) continue;
      const gpus = listGpus(name, counts[index]!).map((gpu) =>
        locks.has(gpu.id) ? ({ ...gpu, state: 'taken', user: 'ann' } as const) : gpu,
      );
      cluster.measure(name, { gpus });
    }
  };
  sample();
  // A daemon that has started first learns who waits.
  cluster.run(6000);
  return {
    ...cluster,
    cluster,
    names,
    measure(taken = new Set()) {
      locks = taken;
      sample();
    },
    run(ms) {
      for (let leftMs = ms; leftMs > 0; leftMs -= SAMPLE_MS) {
        sample();
        cluster.run(Math.min(leftMs, SAMPLE_MS));
      }
    },
    request(from, gpus, more = {}) {
      lastId += 1;
      const wait = { gpus, gpuMemoryBytes: 0, waitedMs: 0, ...more };
      const wishes = { ...anywhere, wait };
      cluster.tell(from, { op: 'place', id: lastId, wishes });
      return lastId;
    },
    last: (id) => replies.get(id)?.at(-1),
    placed: (id) => replies.get(id)?.find((reply): reply is Placed => reply.op === 'placed'),
  };
}

export interface GpuCluster {
  readonly cluster: VirtualCluster;
  readonly names: readonly string[];
  /** @param locks the GPUs that a job has. */
  measure(locks?: ReadonlySet<string>): void;
  /** Lets time pass, in which the nodes look at their GPUs as often as real ones. */
  run(ms: number): void;
  tell: VirtualCluster['tell'];
  request(from: string, gpus: number, more?: Partial<WaitWishes>): number;
  last(id: number): ControlReply | undefined;
  placed(id: number): Placed | undefined;
}

function listGpus(node: string, count: number): OwnGpu[] {
  return Array.from({ length: count }, (_, index) => ({
    index,
    id: `GPU-${node}-${index}`,
    kind: 'nvidia',
    model: 'H200',
    totalBytes: 141 * 2 ** 30,
    usedBytes: 0,
    partBytes: 0,
    outsideBytes: 0,
    heldSeconds: 0,
    state: 'free',
    user: '',
  }));
}
