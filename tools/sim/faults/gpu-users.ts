/**
 * Users of a trial who wait for GPUs. If something fails before their command runs, they ask again, as
 * their agent does. Locks keep a GPU for one command, as the kernel does on real machines.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { noWishes } from '../../../src/core/wire/constraints.ts';
import { exponential, pick, type Random } from '../random.ts';
import type { World } from '../world.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import { type GpuRequest, type GpuUsers, JOB_MS_MAX, type Scenario } from './scenario.ts';

const START_MS = 200;
const ASK_AGAIN_MS = 500;
const PER_SECOND_MAX = 1.5;
/** All can be served before the trial ends, even if one node has all large jobs. */
const QUEUE_MAX = 6;
/** Apart from those of the crowd. */
const FIRST_CLIENT = 1_000_000;

export function createGpuUsers(world: World, scenario: Scenario): GpuUsers {
  const users: LiveUsers = {
    world,
    scenario,
    random: world.random('gpu users'),
    waiting: new Set(),
    misserved: 0,
  };
  const total = scenario.nodes.reduce((sum, { gpus = 0 }) => sum + gpus, 0);
  if (total > 0) arrive(users, FIRST_CLIENT, Math.min(PER_SECOND_MAX, total / 5));
  return users;
}

interface LiveUsers extends GpuUsers {
  readonly world: World;
  readonly scenario: Scenario;
  readonly random: Random;
  readonly waiting: Set<GpuRequest>;
}

function arrive(users: LiveUsers, client: number, perSecond: number): void {
  const { world, scenario, random, waiting } = users;
  const atMs = world.agenda.nowMs() + exponential(random, 1000 / perSecond);
  if (atMs > scenario.healMs - 1000) return;
  world.agenda.at(atMs, () => {
    const caller = pick(random, world.nodes);
    const most = Math.max(...scenario.nodes.map(({ gpus = 0 }) => gpus));
    const gpus = 1 + Math.floor(random() * most);
    const request = { caller, client, gpus, sinceMs: atMs };
    if (waiting.size < QUEUE_MAX) {
      waiting.add(request);
      ask(users, request);
    }
    if (random() < 0.2) users.world.agenda.after(random() * 5000, () => leave(users, request));
    arrive(users, client + 1, perSecond);
  });
}

/** The user has lost patience. */
function leave({ waiting }: LiveUsers, request: GpuRequest): void {
  if (waiting.delete(request)) request.caller.daemon.closeClient(request.client);
}

function ask(users: LiveUsers, request: GpuRequest): void {
  const { world, waiting } = users;
  const { caller, client, gpus, sinceMs } = request;
  if (!waiting.has(request)) return;
  const again = (): void => users.world.agenda.after(ASK_AGAIN_MS, () => ask(users, request));
  if (!caller.daemon.state()) return again();
  const waitedMs = Math.round(world.agenda.nowMs() - sinceMs);
  const wishes = { ...noWishes, wait: { gpus, gpuMemoryBytes: 0, waitedMs } };
  caller.daemon.openClient(client);
  caller.daemon.ask(client, { op: 'place', wishes }, (reply) => {
    if (reply?.op === 'placed')
      users.world.agenda.after(START_MS, () => start(users, request, reply));
    else again();
  });
}

function start(
  users: LiveUsers,
  request: GpuRequest,
  { node, job, gpus = [] }: Extract<ControlReply, { op: 'placed' }>,
): void {
  const { world, random, waiting } = users;
  const { caller, client } = request;
  if (gpus.length !== request.gpus) users.misserved += 1;
  if (!waiting.has(request)) return;
  const target = world.nodes[world.indexOf(nodeId(node))]!;
  const isFree = gpus.every(({ id }) => !target.locks.has(id));
  if (target.downSinceMs !== undefined || !isFree) {
    caller.daemon.closeClient(client);
    ask(users, request);
    return;
  }
  waiting.delete(request);
  for (const { id } of gpus) target.locks.add(id);
  caller.daemon.tell(client, { op: 'started', job });
  const work = { workMs: exponential(random, 800), threads: 1, memoryBytes: 0 };
  const run = target.machine.start(work, end);
  let hasEnded = false;
  users.world.agenda.after(JOB_MS_MAX - 1000, () => {
    if (hasEnded) return;
    target.machine.kill(run);
    end();
  });

  function end(): void {
    if (hasEnded) return;
    hasEnded = true;
    for (const { id } of gpus) target.locks.delete(id);
    caller.daemon.closeClient(client);
  }
}
