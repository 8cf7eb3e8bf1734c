/**
 * Simulates the users who queue for dedicated CPUs and memory during a fault injection trial. Their
 * commands are idle, take resource locks, and keep running through partitions and restarts of any
 * daemon. Some commands belong to another cluster, so that no daemon has a reservation for them.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import type { DaemonState } from '../../../src/core/state/daemon-state.ts';
import type { ResourceLock } from '../../../src/core/state/resource-locks.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';
import { exponential, pick, type Random } from '../random.ts';
import type { World, WorldNode } from '../world.ts';
import type { ResourceJob, ResourceUsers, Scenario } from './scenario.ts';

const START_DELAY_MS = 200;
const RETRY_MS = 500;
const ARRIVAL_INTERVAL_MS = 1500;
const PENDING_JOBS_MAX = 3;
/**
 * The longest run time of a job, which suffices for a node to drop the reservations of an
 * unreachable dispatcher.
 */
const RUN_MS_MAX = 15_000;
/** The first client ID, above those of the other users and the fuzzer. */
const FIRST_CLIENT = 3_000_000;
const GIBIBYTE = 2 ** 30;

/** Creates the resource users of a trial, and schedules their first job. */
export function createResourceUsers(world: World, scenario: Scenario): ResourceUsers {
  const users = { world, scenario, random: world.random('resource users'), jobs: new Set<Job>() };
  scheduleNextJob(users, FIRST_CLIENT);
  return users;
}

interface Users {
  readonly world: World;
  readonly scenario: Scenario;
  readonly random: Random;
  readonly jobs: Set<Job>;
}

interface Job extends ResourceJob {
  readonly submittingNode: WorldNode;
  readonly client: number;
  readonly cpus: number;
  readonly memoryBytes: number;
  /** The state of the daemon that knows the job. A restarted daemon has a different one. */
  dispatcher?: DaemonState | undefined;
}

function scheduleNextJob(users: Users, client: number): void {
  const { world, scenario, random, jobs } = users;
  const atMs = world.clock.nowMs() + exponential(random, ARRIVAL_INTERVAL_MS);
  if (atMs > scenario.healMs - 1000) return;
  world.clock.at(atMs, () => {
    const submittingNode = pick(random, world.nodes);
    const cpus = Math.floor(random() * (submittingNode.spec.cpus + 1));
    const memoryBytes = pick(random, cpus === 0 ? [3, 9] : [0, 3, 9]) * GIBIBYTE;
    const job = { submittingNode, client, cpus, memoryBytes };
    if (random() < 0.2) {
      tryToRun(users, submittingNode, { ...job, id: client }, () => {});
    } else if ([...jobs].filter(({ running }) => !running).length < PENDING_JOBS_MAX) {
      jobs.add(job);
      submit(users, job);
    }
    scheduleNextJob(users, client + 1);
  });
}

function submit(users: Users, job: Job): void {
  const { world, scenario } = users;
  const { submittingNode, client, cpus, memoryBytes } = job;
  // The jobs compete for two nodes. Those that are still pending when the trial settles give up.
  const only = world.nodes.slice(0, 2).map(({ node }) => node.name);
  const limitMs = Math.round(scenario.settledMs - world.clock.nowMs());
  if (limitMs <= 0) return void users.jobs.delete(job);
  const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0, limitMs };
  const constraints = { ...defaultConstraints, only, cpus, memoryBytes, wait };
  submittingNode.daemon.openClient(client);
  const label = { user: `user${client % 3}`, command: '' };
  submittingNode.daemon.requestNode(client, { op: 'place', constraints, label }, (reply) => {
    job.dispatcher = submittingNode.daemon.state();
    if (reply?.op === 'placed') world.clock.after(START_DELAY_MS, () => start(users, job, reply));
    else world.clock.after(RETRY_MS, () => resubmit(users, job));
  });
}

function resubmit(users: Users, job: Job): void {
  job.submittingNode.daemon.closeClient(job.client);
  submit(users, job);
}

function start(users: Users, job: Job, placed: Extract<ControlReply, { op: 'placed' }>): void {
  const { world } = users;
  const { submittingNode, client } = job;
  const target = world.nodes[world.indexOf(nodeId(placed.node))]!;
  const lockId = placed.lock!.id;
  const isRunning = tryToRun(users, target, { ...job, id: lockId }, () => {
    users.jobs.delete(job);
    submittingNode.daemon.closeClient(client);
  });
  if (!isRunning) return resubmit(users, job);
  job.running = { target, lockId };
  if (job.dispatcher === submittingNode.daemon.state()) {
    submittingNode.daemon.send(client, { op: 'started', job: placed.job });
  }
  resumeAfterRestarts(users, job);
}

/** Runs a command if the node is up and its kernel grants the lock. Returns whether it did. */
function tryToRun(
  { world, random }: Users,
  { spec, resourceLocks, downSinceMs }: WorldNode,
  { id, cpus, memoryBytes }: Pick<ResourceLock, 'id' | 'cpus' | 'memoryBytes'>,
  onExit: () => void,
): boolean {
  const lock = { id, cpus, memoryBytes, uid: 1000, user: 'ann' };
  const total = sumResources([...resourceLocks.keys(), lock]);
  if (downSinceMs !== undefined || total.cpus > spec.cpus || total.memoryBytes > spec.totalBytes) {
    return false;
  }
  resourceLocks.set(lock, world.clock.nowMs());
  world.clock.after(random() * RUN_MS_MAX, () => {
    resourceLocks.delete(lock);
    onExit();
  });
  return true;
}

/** Adds up the CPUs and memory of locks or reservations. */
export function sumResources(
  holders: readonly { readonly cpus: number; readonly memoryBytes: number }[],
): { readonly cpus: number; readonly memoryBytes: number } {
  return {
    cpus: holders.reduce((sum, { cpus }) => sum + cpus, 0),
    memoryBytes: holders.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0),
  };
}

/** Registers a running job with each new daemon on its submitting node, as the agent does. */
function resumeAfterRestarts(users: Users, job: Job): void {
  if (!users.jobs.has(job)) return;
  const { submittingNode, client, cpus, memoryBytes } = job;
  const { daemon } = submittingNode;
  const { target, lockId } = job.running!;
  if (daemon.state() && daemon.state() !== job.dispatcher) {
    job.dispatcher = daemon.state();
    daemon.openClient(client);
    const request = {
      node: target.node.name,
      cpus,
      memoryBytes,
      lockId,
      runMs: 0,
    };
    daemon.send(client, { op: 'resume', id: 0, ...request, pid: undefined, label: undefined });
  }
  users.world.clock.after(RETRY_MS, () => resumeAfterRestarts(users, job));
}
