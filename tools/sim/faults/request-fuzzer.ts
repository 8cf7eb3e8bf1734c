/**
 * Random requests that any user may send to the daemon's socket. All are valid, and many have
 * odd values. One request seldom does harm, so most are sent many times in a row.
 */
import type { ControlRequest } from '../../../src/core/wire/control-request.ts';
import {
  CPUS_MAX,
  CPUS_MIN,
  type WaitWishes,
  type Wishes,
} from '../../../src/core/wire/constraints.ts';
import { pick, type Random } from '../random.ts';
import type { Trial } from './scenario.ts';

interface OddRequestOptions {
  readonly random: Random;
  /** The names of the cluster's nodes. */
  readonly nodes: readonly string[];
  /** The most requests in a row. */
  readonly repeatsMax: number;
  /** The most GPUs that a request waits for. */
  readonly gpusMax: number;
}

/** Returns a function that draws the next requests, which are alike. */
export function createOddRequests(options: OddRequestOptions): () => ControlRequest[] {
  const { random, repeatsMax } = options;
  // Apart from the ids of other clients of a simulated daemon.
  let lastId = 2 ** 40;
  return () => {
    const draw = pick(random, drawers);
    const request = draw(options);
    const count = random() < 0.5 ? 1 : Math.ceil(random() * repeatsMax);
    return Array.from({ length: count }, (_, index) => {
      lastId += 1;
      const again = 'job' in request ? { job: request.job + index } : { id: lastId };
      return { ...request, ...again };
    });
  };
}

type Draw = (options: OddRequestOptions) => ControlRequest;

const id = 0;
const amounts = [0, 1, 2 ** 20, 2 ** 33, 2 ** 50, Number.MAX_SAFE_INTEGER];
const cpuCounts = [CPUS_MIN, 0.3, 1, 1, 1, 2, 64, CPUS_MAX];

const place: Draw = (options) => ({
  op: 'place',
  id,
  wishes: drawWishes(options),
  label: { user: 'guest', command: 'x'.repeat(options.random() * 200) },
});

const placeAndWait: Draw = (options) => ({
  op: 'place',
  id,
  wishes: { ...drawWishes(options), wait: drawWait(options) },
});

/** Placing is what takes places and memory, so it comes more often than the others. */
const drawers: readonly Draw[] = [
  place,
  place,
  place,
  placeAndWait,
  placeAndWait,
  (options) => ({
    op: 'resume',
    id,
    node: pick(options.random, options.nodes),
    cpus: pick(options.random, cpuCounts),
    memoryBytes: pick(options.random, amounts),
    runMs: pick(options.random, amounts),
  }),
  ({ random }) => ({ op: pick(random, ['nodes', 'jobs', 'counters', 'about']), id }),
  ({ random }) => ({ op: 'explain', id, job: drawJob(random) }),
  ({ random }) => ({ op: 'started', job: drawJob(random), pid: 1 }),
  ({ random }) => ({ op: 'ended', job: drawJob(random), outcome: 'odd' }),
  ({ random }) => ({ op: 'unreachable', job: drawJob(random) }),
];

/** Jobs count from 1, so low numbers are often jobs of this client. */
function drawJob(random: Random): number {
  return Math.floor(10 ** (random() * 5));
}

function drawWishes({ random, nodes }: OddRequestOptions): Wishes {
  const names = (chance: number): string[] => nodes.filter(() => random() < chance);
  return {
    only: random() < 0.5 ? [pick(random, nodes)] : [],
    exclude: random() < 0.2 ? names(0.5) : [],
    cpus: pick(random, cpuCounts),
    memoryBytes: random() < 0.2 ? pick(random, amounts) : 0,
  };
}

function drawWait({ random, gpusMax }: OddRequestOptions): WaitWishes {
  return {
    gpus: Math.floor(random() * (gpusMax + 1)),
    gpuMemoryBytes: random() < 0.2 ? pick(random, amounts) : 0,
    waitedMs: pick(random, amounts),
    ...(random() < 0.5 && { limitMs: pick(random, amounts) }),
  };
}

/** Apart from those of the crowd and of the users of GPUs. */
const FIRST_CLIENT = 2_000_000;
const REPEATS_MAX = 20;
const STAY_MS_MAX = 2000;

/** Returns a function that lets the next guest come. */
export function inviteGuests({ world }: Trial, random: Random): () => void {
  const { agenda, nodes } = world;
  const draw = createOddRequests({
    random,
    nodes: nodes.map(({ node }) => node.name),
    repeatsMax: REPEATS_MAX,
    // Whoever gets a GPU may keep it, and then others rightly wait.
    gpusMax: 0,
  });
  let client = FIRST_CLIENT;
  return () => {
    client += 1;
    const guest = client;
    const { daemon } = pick(random, nodes);
    daemon.openClient(guest);
    for (let burst = 0; burst < 3; burst += 1) {
      for (const request of draw()) daemon.tell(guest, request);
    }
    agenda.after(random() * STAY_MS_MAX, () => daemon.closeClient(guest));
  };
}
