/**
 * Generates random requests that any user could send to the daemon's socket. All are valid, but
 * many have extreme values. A single request rarely causes trouble, so about half of them are
 * repeated in bursts.
 */
import type { ControlRequest } from '../../../src/core/wire/control-request.ts';
import {
  CPUS_MAX,
  type QueueOptions,
  type JobConstraints,
} from '../../../src/core/wire/constraints.ts';
import { pick, type Random } from '../random.ts';
import type { Trial } from './scenario.ts';

interface FuzzerOptions {
  readonly random: Random;
  /** The names of the cluster's nodes. */
  readonly nodes: readonly string[];
  /** The maximum length of a burst. */
  readonly burstLengthMax: number;
  /** The maximum number of GPUs in a request. */
  readonly gpusMax: number;
}

/** Returns a function that generates the next burst of similar requests. */
export function createRequestFuzzer(options: FuzzerOptions): () => ControlRequest[] {
  const { random, burstLengthMax } = options;
  // Start high, so that these request IDs differ from those of a simulated daemon's other clients.
  let lastId = 2 ** 40;
  return () => {
    const generate = pick(random, generators);
    const request = generate(options);
    const count = random() < 0.5 ? 1 : Math.ceil(random() * burstLengthMax);
    return Array.from({ length: count }, (_, index) => {
      lastId += 1;
      const idField = 'job' in request ? { job: request.job + index } : { id: lastId };
      return { ...request, ...idField };
    });
  };
}

type RequestGenerator = (options: FuzzerOptions) => ControlRequest;

/** A placeholder. `createRequestFuzzer` gives each request a unique ID. */
const id = 0;
/** Extreme values for sizes in bytes and durations in milliseconds. */
const extremeValues = [0, 1, 2 ** 20, 2 ** 33, 2 ** 50, Number.MAX_SAFE_INTEGER];
const cpuCounts = [0, 0.001, 0.3, 1, 1, 1, 2, 64, CPUS_MAX];

const drawPlaceRequest: RequestGenerator = (options) => ({
  op: 'place',
  id,
  constraints: drawConstraints(options),
  label: { user: 'fuzzer', command: 'x'.repeat(options.random() * 200) },
});

const drawQueuedPlaceRequest: RequestGenerator = (options) => ({
  op: 'place',
  id,
  constraints: { ...drawConstraints(options), wait: drawQueueOptions(options) },
});

/**
 * The request generators, from which one is picked at random. The generators of placement requests
 * appear several times to make them more likely, because those requests consume reservations and
 * memory.
 */
const generators: readonly RequestGenerator[] = [
  drawPlaceRequest,
  drawPlaceRequest,
  drawPlaceRequest,
  drawQueuedPlaceRequest,
  drawQueuedPlaceRequest,
  (options) => ({
    op: 'resume',
    id,
    node: pick(options.random, options.nodes),
    cpus: pick(options.random, cpuCounts),
    memoryBytes: pick(options.random, extremeValues),
    runMs: pick(options.random, extremeValues),
  }),
  ({ random }) => ({ op: pick(random, ['nodes', 'jobs', 'counters', 'about']), id }),
  ({ random }) => ({ op: 'explain', id, job: drawJobId(random) }),
  ({ random }) => ({ op: 'started', job: drawJobId(random), pid: 1 }),
  ({ random }) => ({ op: 'finished', job: drawJobId(random), outcome: 'odd' }),
  ({ random }) => ({ op: 'unreachable', job: drawJobId(random) }),
  ({ random }) => ({ op: 'reused', job: drawJobId(random) }),
];

/**
 * Returns a log-uniform job ID. Daemons assign job IDs starting at 1, so a low ID often matches a
 * job that the fuzzing client has submitted.
 */
function drawJobId(random: Random): number {
  return Math.floor(10 ** (random() * 5));
}

function drawConstraints({ random, nodes }: FuzzerOptions): JobConstraints {
  const drawNodeNames = (chance: number): string[] => nodes.filter(() => random() < chance);
  return {
    only: random() < 0.5 ? [pick(random, nodes)] : [],
    exclude: random() < 0.2 ? drawNodeNames(0.5) : [],
    cpus: pick(random, cpuCounts),
    memoryBytes: random() < 0.2 ? pick(random, extremeValues) : 0,
  };
}

function drawQueueOptions({ random, gpusMax }: FuzzerOptions): QueueOptions {
  return {
    gpus: Math.floor(random() * (gpusMax + 1)),
    gpuMemoryBytes: random() < 0.2 ? pick(random, extremeValues) : 0,
    waitedMs: pick(random, extremeValues),
    ...(random() < 0.5 && { limitMs: pick(random, extremeValues) }),
  };
}

/**
 * The first client ID of the fuzzer. It is large to avoid collisions with the client IDs of the CPU
 * and GPU users.
 */
const FIRST_CLIENT = 2_000_000;
const BURST_LENGTH_MAX = 20;
const CONNECTION_MS_MAX = 2000;

/** Returns a function that connects one more fuzzing client to a random daemon. */
export function createFuzzClientStarter({ world }: Trial, random: Random): () => void {
  const { clock, nodes } = world;
  const drawBurst = createRequestFuzzer({
    random,
    nodes: nodes.map(({ node }) => node.name),
    burstLengthMax: BURST_LENGTH_MAX,
    // Request no GPUs, because a fuzzing client could hold them and legitimately block other users.
    gpusMax: 0,
  });
  let lastClient = FIRST_CLIENT;
  return () => {
    lastClient += 1;
    const client = lastClient;
    const { daemon } = pick(random, nodes);
    daemon.openClient(client);
    for (let burst = 0; burst < 3; burst += 1) {
      for (const request of drawBurst()) daemon.send(client, request);
    }
    clock.after(random() * CONNECTION_MS_MAX, () => daemon.closeClient(client));
  };
}
