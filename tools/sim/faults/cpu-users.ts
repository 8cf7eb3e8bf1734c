/**
 * The users of a trial: they call dsh on all nodes, their agents die, and some nodes are
 * requested but never used. Each job is reported to the daemon that placed it, unless that
 * daemon has restarted.
 */
import { nodeId } from '../../../src/core/cluster/cluster.ts';
import { AGENT } from '../daemon.ts';
import type { Run } from '../host.ts';
import { exponential, pick, type Random } from '../random.ts';
import { noWishes } from '../../../src/core/wire/constraints.ts';
import type { World, WorldNode } from '../world.ts';
import { type Crowd, JOB_MS_MAX, type Scenario } from './scenario.ts';
import type { ControlReply } from '../../../src/core/wire/control.ts';

interface Work {
  readonly caller: number;
  readonly client: number;
  readonly target: WorldNode;
  readonly run: Run;
}

const REMOTE_START_MS = 200;
const LOCAL_START_MS = 5;
const CONNECT_TIMEOUT_MS = 1000;
/** A remote command ends at most this long after its caller. */
const LEASE_MS = 1000;

export function createCrowd(world: World, scenario: Scenario): Crowd {
  const crowd: LiveCrowd = {
    world,
    scenario,
    random: world.random('crowd'),
    works: new Set(),
    lastClient: AGENT,
    onAnswer: undefined,
    open: new Set(),
    callersDie: (index) => endWorks(crowd, ({ caller }) => caller === index),
    ask: (caller, client, answered) => ask(crowd, caller, client, answered),
  };
  world.agenda.at(scenario.faultsMs / 2, () => arrive(crowd));
  return crowd;
}

interface LiveCrowd extends Crowd {
  readonly world: World;
  readonly scenario: Scenario;
  readonly random: Random;
  readonly works: Set<Work>;
  lastClient: number;
}

function ask(
  crowd: LiveCrowd,
  caller: WorldNode,
  client: number,
  answered: (reply: ControlReply | undefined) => void,
): void {
  const { agenda } = crowd.world;
  const asked = { caller, client, atMs: agenda.nowMs(), state: caller.daemon.state() };
  crowd.open.add(asked);
  const wishes = { ...noWishes, cpus: crowd.random() < 0.1 ? 2 : 1 };
  caller.daemon.ask(client, { op: 'place', wishes }, (reply) => {
    crowd.open.delete(asked);
    crowd.onAnswer?.(asked, reply);
    answered(reply);
  });
}

/** One call, or sometimes many at once, as from `make -j`; then the next one is planned. */
function arrive(crowd: LiveCrowd): void {
  const { world, scenario, random } = crowd;
  const { agenda, nodes } = world;
  if (agenda.nowMs() >= scenario.healMs - 1000) return;
  const up = nodes.filter(({ downSinceMs, daemon }) => downSinceMs === undefined && daemon.state());
  if (up.length > 0) {
    const caller = pick(random, up);
    const count = random() < 0.02 ? 20 : 1;
    for (let job = 0; job < count; job += 1) call(crowd, caller);
    if (random() < 0.05) caller.daemon.ask(AGENT, { op: 'best', wishes: noWishes }, () => {});
    if (random() < 0.01) {
      closeClient(crowd, caller, AGENT);
      caller.daemon.openClient(AGENT);
    }
  }
  const waitMs = exponential(random, 1000 / scenario.jobsPerSecond);
  agenda.after(waitMs, () => arrive(crowd));
}

/** Calls dsh through the agent, or as a separate client that disconnects after a while. */
function call(crowd: LiveCrowd, caller: WorldNode): void {
  const { world, scenario, random } = crowd;
  const isOwnClient = random() < 0.3;
  if (isOwnClient) crowd.lastClient += 1;
  const client = isOwnClient ? crowd.lastClient : AGENT;
  if (isOwnClient) caller.daemon.openClient(client);
  crowd.ask(caller, client, (reply) => {
    if (reply?.op === 'placed') carry(crowd, caller, client, reply);
  });
  if (!isOwnClient) return;
  const untilMs = world.agenda.nowMs() + random() * 2 * JOB_MS_MAX;
  world.agenda.at(Math.min(untilMs, scenario.healMs - 500), () =>
    closeClient(crowd, caller, client),
  );
}

function carry(
  { world, random, works }: LiveCrowd,
  caller: WorldNode,
  client: number,
  reply: ControlReply & { op: 'placed' },
): void {
  const { agenda, nodes } = world;
  const target = nodes[world.indexOf(nodeId(reply.node))]!;
  const tell = caller.daemon.reportOn(client, reply.job);
  if (target.downSinceMs !== undefined) {
    agenda.after(CONNECT_TIMEOUT_MS, () => tell('unreachable'));
    return;
  }
  agenda.after(reply.here ? LOCAL_START_MS : REMOTE_START_MS, () => {
    if (target.downSinceMs !== undefined || caller.downSinceMs !== undefined) {
      tell('ended');
      return;
    }
    tell('started');
    const job = { workMs: Math.min(exponential(random, 1000), 3000), threads: 1, memoryBytes: 0 };
    const run = target.machine.start(job, () => {
      works.delete(work);
      tell('ended');
    });
    const work: Work = { caller: caller.index, client, target, run };
    works.add(work);
    // Jobs take longer when they share CPUs, and users interrupt those that take too long.
    agenda.after(JOB_MS_MAX - 1000, () => {
      if (!works.delete(work)) return;
      target.machine.kill(run);
      tell('ended');
    });
  });
}

function closeClient(crowd: LiveCrowd, caller: WorldNode, client: number): void {
  caller.daemon.closeClient(client);
  // A client that has disconnected gets no answer.
  for (const asked of crowd.open) {
    if (asked.caller === caller && asked.client === client) crowd.open.delete(asked);
  }
  endWorks(crowd, (work) => work.caller === caller.index && work.client === client);
}

function endWorks({ world, works }: LiveCrowd, belongs: (work: Work) => boolean): void {
  for (const work of works) {
    if (!belongs(work)) continue;
    works.delete(work);
    world.agenda.after(LEASE_MS, () => work.target.machine.kill(work.run));
  }
}
