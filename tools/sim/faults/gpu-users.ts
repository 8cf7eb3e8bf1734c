/**
 * Simulates the users who queue for GPUs during a fault injection trial. If anything fails before a
 * command starts, the request is retried, as the agent would do. A simulated lock restricts each
 * GPU to one command, as kernel locks do on real nodes.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import { exponential, pick, type Random } from '../random.ts';
import type { World } from '../world.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import { type GpuRequest, type GpuUsers, JOB_LIFETIME_MS_MAX, type Scenario } from './scenario.ts';

const START_DELAY_MS = 200;
const RETRY_MS = 500;
const REQUESTS_PER_SECOND_MAX = 1.5;
/**
 * The maximum number of pending requests. The limit is low enough that all pending requests can be
 * served before the trial finishes, even if one node gets all the large jobs.
 */
const PENDING_REQUESTS_MAX = 6;
/**
 * The first client ID of the GPU users. It is large to avoid collisions with the client IDs of the
 * CPU users.
 */
const FIRST_CLIENT = 1_000_000;

/** Creates the GPU users of a trial, and schedules their first request if the cluster has GPUs. */
export function createGpuUsers(world: World, scenario: Scenario): GpuUsers {
  const users: GpuUsersState = {
    world,
    scenario,
    random: world.random('gpu users'),
    pending: new Set(),
    wrongGpuGrants: 0,
  };
  const totalGpus = scenario.nodes.reduce((sum, { gpus = 0 }) => sum + gpus, 0);
  if (totalGpus > 0) {
    scheduleNextRequest(users, FIRST_CLIENT, Math.min(REQUESTS_PER_SECOND_MAX, totalGpus / 5));
  }
  return users;
}

interface GpuUsersState extends GpuUsers {
  readonly world: World;
  readonly scenario: Scenario;
  readonly random: Random;
  readonly pending: Set<GpuRequest>;
}

function scheduleNextRequest(users: GpuUsersState, client: number, perSecond: number): void {
  const { world, scenario, random, pending } = users;
  const atMs = world.clock.nowMs() + exponential(random, 1000 / perSecond);
  if (atMs > scenario.healMs - 1000) return;
  world.clock.at(atMs, () => {
    const submittingNode = pick(random, world.nodes);
    const maxGpus = Math.max(...scenario.nodes.map(({ gpus = 0 }) => gpus));
    const gpus = 1 + Math.floor(random() * maxGpus);
    const request = { submittingNode, client, gpus, submittedMs: atMs };
    if (pending.size < PENDING_REQUESTS_MAX) {
      pending.add(request);
      submit(users, request);
    }
    if (random() < 0.2) users.world.clock.after(random() * 5000, () => cancel(users, request));
    scheduleNextRequest(users, client + 1, perSecond);
  });
}

/** Withdraws a pending request, as an impatient user would. */
function cancel({ pending }: GpuUsersState, request: GpuRequest): void {
  if (!pending.has(request)) return;
  pending.delete(request);
  request.submittingNode.daemon.closeClient(request.client);
}

function submit(users: GpuUsersState, request: GpuRequest): void {
  const { world, pending } = users;
  const { submittingNode, client, gpus, submittedMs } = request;
  if (!pending.has(request)) return;
  const retry = (): void => users.world.clock.after(RETRY_MS, () => submit(users, request));
  if (!submittingNode.daemon.state()) return retry();
  const waitedMs = Math.round(world.clock.nowMs() - submittedMs);
  const constraints = {
    ...defaultConstraints,
    wait: { gpus, gpuMemoryBytes: 0, skipsCpuWait: true as const, waitedMs },
  };
  submittingNode.daemon.openClient(client);
  const label = { user: `user${client % 3}`, command: '' };
  submittingNode.daemon.requestNode(client, { op: 'place', constraints, label }, (reply) => {
    if (reply?.op === 'placed') {
      users.world.clock.after(START_DELAY_MS, () => start(users, request, reply));
    } else {
      retry();
    }
  });
}

function start(
  users: GpuUsersState,
  request: GpuRequest,
  { node, job, gpus = [] }: Extract<ControlReply, { op: 'placed' }>,
): void {
  const { world, random, pending } = users;
  const { submittingNode, client } = request;
  if (gpus.length !== request.gpus) users.wrongGpuGrants += 1;
  if (!pending.has(request)) return;
  const target = world.nodes[world.indexOf(nodeId(node))]!;
  const isFree = gpus.every(({ id }) => !target.lockedGpus.has(id));
  if (target.downSinceMs !== undefined || !isFree) {
    submittingNode.daemon.closeClient(client);
    submit(users, request);
    return;
  }
  pending.delete(request);
  for (const { id } of gpus) target.lockedGpus.add(id);
  submittingNode.daemon.send(client, { op: 'started', job });
  const work = { workMs: exponential(random, 800), threads: 1, memoryBytes: 0 };
  const runningJob = target.host.start(work, finish);
  let isFinished = false;
  users.world.clock.after(JOB_LIFETIME_MS_MAX - 1000, () => {
    if (isFinished) return;
    target.host.kill(runningJob);
    finish();
  });

  function finish(): void {
    if (isFinished) return;
    isFinished = true;
    for (const { id } of gpus) target.lockedGpus.delete(id);
    submittingNode.daemon.closeClient(client);
  }
}
