/**
 * Several simulated daemons on a network of the test's own. Datagrams arrive after `delayMs`; `lose` decides
 * which do not.
 */
import { decodeControlRequest } from '../../src/core/wire/control-request.ts';
import { type ClusterNode, createRoster, plainNode } from '../../src/core/cluster/cluster.ts';
import type { DaemonState, Measurement } from '../../src/core/daemon-state.ts';
import type { DaemonEvent } from '../../src/core/daemon.ts';
import type { Policy } from '../../src/core/placement/cost.ts';
import type { ControlReply } from '../../src/core/wire/control.ts';
import type { ControlRequest } from '../../src/core/wire/control-request.ts';
import type { Wishes } from '../../src/core/wire/wishes.ts';
import { createAgenda } from '../../src/sim/agenda.ts';
import * as core from '../../src/sim/core.ts';
import { AGENT, createDaemon, type Daemon } from '../../src/sim/daemon.ts';
import { createRandom } from '../../src/sim/random.ts';

export const idle: Measurement = {
  runnable: 0,
  loadavg: 0,
  cpus: 4,
  freeBytes: 8 * 2 ** 30,
  totalBytes: 16 * 2 ** 30,
  memoryPressure: 0,
};

export const anywhere: Wishes = { only: [], exclude: [], cpus: 1, memoryBytes: 0 };

export interface VirtualCluster {
  readonly states: Map<string, DaemonState>;
  nowMs(): number;
  /** Lets virtual time pass. */
  run(ms: number): void;
  feed(name: string, event: DaemonEvent): void;
  /** Sends a request of client 1 and runs until its answer is there. */
  ask(name: string, op: 'place' | 'best', wishes?: Partial<Wishes>): ControlReply;
  tell(name: string, request: ControlRequest): void;
  measure(name: string, measurement: Partial<Measurement>): void;
  kill(name: string): void;
  start(name: string): void;
  /** The daemon gets no CPU for so long. */
  stall(name: string, ms: number): void;
  lose: (from: string, to: string, bytes: Uint8Array) => boolean;
  onReply: (reply: ControlReply) => void;
}

export interface VirtualClusterOptions {
  readonly nodes: readonly (Partial<ClusterNode> & { readonly name: string })[];
  readonly policy?: Policy;
  readonly seed?: number;
  readonly delayMs?: number;
}

export function createVirtualCluster(options: VirtualClusterOptions): VirtualCluster {
  const { policy, seed = 1, delayMs = 0.2 } = options;
  const nodes = options.nodes.map((node) => ({ ...plainNode(node.name), ...node }));
  const nameOf = new Map(nodes.map((node) => [node.id, node.name]));
  const roster = createRoster(nodes);
  const random = createRandom(seed, 'network');
  const replies: ControlReply[] = [];
  const agenda = createAgenda();

  function createNode(self: ClusterNode): Daemon {
    const daemon = createDaemon({
      core,
      agenda,
      random,
      clockOffsetMs: 0,
      cluster: { self, peers: nodes.filter((node) => node !== self), roster },
      ...(policy && { policy }),
      sample: () => idle,
      send(id, bytes) {
        const to = nameOf.get(id)!;
        if (cluster.lose(self.name, to, bytes)) return;
        agenda.after(delayMs, () => daemons.get(to)!.datagram(self.id, bytes));
      },
    });
    daemon.observe = (_daemon, _event, effects) => {
      for (const effect of effects) {
        if (effect.type !== 'reply') continue;
        replies.push(effect.reply);
        cluster.onReply(effect.reply);
      }
    };
    return daemon;
  }

  const daemons = new Map(nodes.map((node) => [node.name, createNode(node)]));
  const cluster: VirtualCluster = {
    states: new Map(),
    nowMs: agenda.nowMs,
    lose: () => false,
    onReply: () => {},
    run: (ms) => agenda.run(agenda.nowMs() + ms),
    feed: (name, event) => daemons.get(name)!.feed(event),
    ask(name, op, wishes = {}) {
      const id = replies.length + 1;
      cluster.tell(name, { op, id, wishes: { ...anywhere, ...wishes } });
      if (replies.length < id) agenda.run(agenda.nowMs() + 10_000, () => replies.length >= id);
      const reply = replies.at(-1);
      if (!reply || replies.length < id) throw new Error(`${name} did not answer within 10 s`);
      return reply;
    },
    tell(name, request) {
      // Only the daemon's own TCP port asks for `best`.
      if (request.op === 'best') return daemons.get(name)!.tell(AGENT, request);
      // Through the wire format, so that a field that the decoder drops is missing here as well.
      const decoded = decodeControlRequest(JSON.stringify(request));
      if (!decoded.ok) throw new Error(decoded.reason);
      daemons.get(name)!.tell(AGENT, decoded.request);
    },
    measure(name, measurement) {
      cluster.feed(name, { type: 'measured', measurement: { ...idle, ...measurement } });
    },
    kill(name) {
      daemons.get(name)!.kill();
      cluster.states.delete(name);
    },
    stall: (name, ms) => daemons.get(name)!.stall(ms),
    start(name) {
      daemons.get(name)!.start();
      cluster.states.set(name, daemons.get(name)!.state()!);
    },
  };
  agenda.run(1000);
  for (const { name } of nodes) cluster.start(name);
  cluster.run(100);
  return cluster;
}

/** How often each node was named by `calls` answers of `op` from one daemon. */
export function countChoices(
  cluster: VirtualCluster,
  from: string,
  op: 'place' | 'best',
  calls: number,
): Record<string, number> {
  const counts: Record<string, number> = {};
  for (let call = 0; call < calls; call += 1) {
    const reply = cluster.ask(from, op);
    const name = reply.op === 'placed' ? reply.node : reply.op === 'best' ? reply.node.name : '-';
    counts[name] = (counts[name] ?? 0) + 1;
  }
  return counts;
}
