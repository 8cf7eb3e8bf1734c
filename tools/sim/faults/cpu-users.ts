/**
 * Simulates the users who submit CPU jobs during a fault injection trial. The users run dsh on all
 * nodes. Their dsh agents occasionally die, and some of their placements are never used. Each job
 * reports its start and exit to the daemon that placed it, unless that daemon has restarted.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { AGENT_CLIENT_ID } from '../daemon.ts';
import type { RunningJob } from '../host.ts';
import { exponential, pick, type Random } from '../random.ts';
import { defaultConstraints } from '../../../src/core/wire/constraints.ts';
import type { World, WorldNode } from '../world.ts';
import { type CpuUsers, JOB_LIFETIME_MS_MAX, type Scenario } from './scenario.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';

interface ActiveJob {
  /** Index of the node from which the job was submitted. */
  readonly submittingNodeIndex: number;
  readonly client: number;
  readonly target: WorldNode;
  readonly runningJob: RunningJob;
}

const REMOTE_START_MS = 200;
const LOCAL_START_MS = 5;
const CONNECT_TIMEOUT_MS = 1000;
/**
 * The longest time until a remote command is killed after its client or its submitting node dies.
 */
const ORPHAN_KILL_DELAY_MS = 1000;

/** Creates the CPU users of a trial, and schedules their first job. */
export function createCpuUsers(world: World, scenario: Scenario): CpuUsers {
  const cpuWorkload: CpuUsersState = {
    world,
    scenario,
    random: world.random('crowd'),
    activeJobs: new Set(),
    lastClient: AGENT_CLIENT_ID,
    onResponse: undefined,
    outstanding: new Set(),
    killJobsFrom: (index) => killJobs(cpuWorkload, (job) => job.submittingNodeIndex === index),
    requestNode: (submittingNode, client, onReply) =>
      requestNode(cpuWorkload, submittingNode, client, onReply),
  };
  world.clock.at(scenario.faultsStartMs / 2, () => submitNextArrival(cpuWorkload));
  return cpuWorkload;
}

interface CpuUsersState extends CpuUsers {
  readonly world: World;
  readonly scenario: Scenario;
  readonly random: Random;
  readonly activeJobs: Set<ActiveJob>;
  lastClient: number;
}

function requestNode(
  cpuWorkload: CpuUsersState,
  submittingNode: WorldNode,
  client: number,
  onReply: (reply: ControlReply | undefined) => void,
): void {
  const { clock } = cpuWorkload.world;
  const request = {
    submittingNode,
    client,
    atMs: clock.nowMs(),
    daemonState: submittingNode.daemon.state(),
  };
  cpuWorkload.outstanding.add(request);
  const constraints = { ...defaultConstraints, cpus: cpuWorkload.random() < 0.1 ? 2 : 1 };
  submittingNode.daemon.requestNode(client, { op: 'place', constraints }, (reply) => {
    cpuWorkload.outstanding.delete(request);
    cpuWorkload.onResponse?.(request, reply);
    onReply(reply);
  });
}

/** Submits one job, or occasionally a burst as from `make -j`, and schedules the next arrival. */
function submitNextArrival(cpuWorkload: CpuUsersState): void {
  const { world, scenario, random } = cpuWorkload;
  const { clock, nodes } = world;
  if (clock.nowMs() >= scenario.healMs - 1000) return;
  const liveNodes = nodes.filter(
    ({ downSinceMs, daemon }) => downSinceMs === undefined && daemon.state(),
  );
  if (liveNodes.length > 0) {
    const submittingNode = pick(random, liveNodes);
    const count = random() < 0.02 ? 20 : 1;
    for (let job = 0; job < count; job += 1) submit(cpuWorkload, submittingNode);
    if (random() < 0.05) {
      submittingNode.daemon.requestNode(
        AGENT_CLIENT_ID,
        { op: 'best', constraints: defaultConstraints },
        () => {},
      );
    }
    if (random() < 0.01) {
      closeClient(cpuWorkload, submittingNode, AGENT_CLIENT_ID);
      submittingNode.daemon.openClient(AGENT_CLIENT_ID);
    }
  }
  const waitMs = exponential(random, 1000 / scenario.jobsPerSecond);
  clock.after(waitMs, () => submitNextArrival(cpuWorkload));
}

/**
 * Submits a job, either over the agent's connection to the daemon or over a separate connection
 * that is closed later.
 */
function submit(cpuWorkload: CpuUsersState, submittingNode: WorldNode): void {
  const { world, scenario, random } = cpuWorkload;
  const isSeparateClient = random() < 0.3;
  if (isSeparateClient) cpuWorkload.lastClient += 1;
  const client = isSeparateClient ? cpuWorkload.lastClient : AGENT_CLIENT_ID;
  if (isSeparateClient) submittingNode.daemon.openClient(client);
  cpuWorkload.requestNode(submittingNode, client, (reply) => {
    if (reply?.op === 'placed') startJob(cpuWorkload, submittingNode, client, reply);
  });
  if (!isSeparateClient) return;
  const disconnectMs = world.clock.nowMs() + random() * 2 * JOB_LIFETIME_MS_MAX;
  world.clock.at(Math.min(disconnectMs, scenario.healMs - 500), () =>
    closeClient(cpuWorkload, submittingNode, client),
  );
}

function startJob(
  { world, random, activeJobs }: CpuUsersState,
  submittingNode: WorldNode,
  client: number,
  reply: ControlReply & { op: 'placed' },
): void {
  const { clock, nodes } = world;
  const target = nodes[world.indexOf(nodeId(reply.node))]!;
  const report = submittingNode.daemon.createJobReporter(client, reply.job);
  if (target.downSinceMs !== undefined) {
    clock.after(CONNECT_TIMEOUT_MS, () => report('unreachable'));
    return;
  }
  clock.after(reply.isLocal ? LOCAL_START_MS : REMOTE_START_MS, () => {
    if (target.downSinceMs !== undefined || submittingNode.downSinceMs !== undefined) {
      report('finished');
      return;
    }
    report('started');
    const job = { workMs: Math.min(exponential(random, 1000), 3000), threads: 1, memoryBytes: 0 };
    const runningJob = target.host.start(job, () => {
      activeJobs.delete(activeJob);
      report('finished');
    });
    const activeJob: ActiveJob = {
      submittingNodeIndex: submittingNode.index,
      client,
      target,
      runningJob,
    };
    activeJobs.add(activeJob);
    // Jobs slow down when they share CPUs, and users interrupt any that take too long.
    clock.after(JOB_LIFETIME_MS_MAX - 1000, () => {
      if (!activeJobs.has(activeJob)) return;
      activeJobs.delete(activeJob);
      target.host.kill(runningJob);
      report('finished');
    });
  });
}

function closeClient(cpuWorkload: CpuUsersState, submittingNode: WorldNode, client: number): void {
  submittingNode.daemon.closeClient(client);
  // A disconnected client gets no response.
  for (const request of cpuWorkload.outstanding) {
    if (request.submittingNode === submittingNode && request.client === client) {
      cpuWorkload.outstanding.delete(request);
    }
  }
  killJobs(
    cpuWorkload,
    (activeJob) =>
      activeJob.submittingNodeIndex === submittingNode.index && activeJob.client === client,
  );
}

function killJobs(
  { world, activeJobs }: CpuUsersState,
  matches: (activeJob: ActiveJob) => boolean,
): void {
  for (const activeJob of activeJobs) {
    if (!matches(activeJob)) continue;
    activeJobs.delete(activeJob);
    world.clock.after(ORPHAN_KILL_DELAY_MS, () => activeJob.target.host.kill(activeJob.runningJob));
  }
}
