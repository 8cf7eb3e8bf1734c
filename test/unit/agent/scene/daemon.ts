/** A small daemon: names the first node of its list that is not excluded. */
import { createServer, type Socket } from 'node:net';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import type { ControlRequest } from '../../../../src/core/wire/control-request.ts';
import { CONTROL_REQUEST_BYTES_MAX } from '../../../../src/core/wire/control.ts';
import type { DecisionReport } from '../../../../src/core/wire/control-report.ts';
import { noWishes } from '../../../../src/core/wire/wishes.ts';
import { createLineSplitter } from '../../../../src/system/line-splitter.ts';
import { createMailbox, type Mailbox } from './mailbox.ts';

export interface Daemon {
  /** Every request except `place`, as it came. */
  readonly told: Mailbox<ControlRequest>;
  readonly asked: Mailbox<ControlRequest>;
  /** Jobs that were placed and not ended. */
  liveJobs(): number;
  connections(): number;
  close(): Promise<void>;
}

/** @param nodes in the order of the choice; `here` is this machine. */
export async function startDaemon(path: string, nodes: readonly string[]): Promise<Daemon> {
  const told = createMailbox<ControlRequest>();
  const asked = createMailbox<ControlRequest>();
  const sockets = new Set<Socket>();
  const live = new Set<number>();
  let lastJob = 0;

  function answer(request: ControlRequest): ControlReply | undefined {
    if (request.op === 'explain') {
      return { op: 'explained', id: request.id, decision: explain(request.job, nodes) };
    }
    if (request.op !== 'place') {
      told.push(request);
      if (request.op === 'ended' || request.op === 'unreachable') live.delete(request.job);
      return undefined;
    }
    asked.push(request);
    const { id } = request;
    const node = nodes.find((name) => !request.wishes.exclude.includes(name));
    if (!node) return { id, op: 'refused', reason: 'no node is left' };
    lastJob += 1;
    live.add(lastJob);
    const here = node === 'here';
    return { id, op: 'placed', job: lastJob, node, destination: node, here };
  }

  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    socket.on('error', () => {});
    const splitter = createLineSplitter(CONTROL_REQUEST_BYTES_MAX);
    socket.on('data', (piece) => {
      for (const line of splitter.push(piece)) {
        const reply = answer(JSON.parse(line) as ControlRequest);
        if (reply) socket.write(`${JSON.stringify(reply)}\n`);
      }
    });
  });
  await new Promise<void>((resolve) => server.listen(path, resolve));

  return {
    told,
    asked,
    liveJobs: () => live.size,
    connections: () => sockets.size,
    close: () =>
      new Promise((resolve) => {
        for (const socket of sockets) socket.destroy();
        server.close(() => resolve());
      }),
  };
}

function explain(job: number, nodes: readonly string[]): DecisionReport {
  return {
    job,
    node: nodes[0]!,
    policy: 'fresh',
    wishes: noWishes,
    secondsAgo: 0,
    usable: nodes.length,
    looked: nodes.length,
    excluded: [],
    shortlist: nodes.map((node) => ({
      node,
      source: 'table',
      ageSeconds: 0,
      load: 0,
      cpus: 1,
      freeBytes: 1e9,
      cost: 1,
      terms: {},
      note: '',
    })),
    reason: 'the first of the list',
  };
}
