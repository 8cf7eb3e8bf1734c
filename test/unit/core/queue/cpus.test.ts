/** Requests that wait for a CPU, on daemons in virtual time. */
import { expect, test } from 'vitest';
import type { ControlReply } from '../../../../src/core/wire/control.ts';
import { decodePacket } from '../../../../src/core/wire/packet-codec.ts';
import {
  anywhere,
  createVirtualCluster,
  type VirtualCluster,
} from '../../../fixtures/virtual-cluster.ts';

const names = ['h1', 'h2', 'h3'];
const wait = { gpus: 0, gpuMemoryBytes: 0, waitedMs: 0 };

/** Nodes with one CPU, and so many processes on each, for `seconds`. */
function work(cluster: VirtualCluster, runnable: number, seconds: number): void {
  for (let sample = 0; sample < 5 * seconds; sample += 1) {
    for (const name of names) cluster.measure(name, { runnable, cpus: 1 });
    cluster.run(200);
  }
}

/** Asks on h1 for a node, and notes the answers. */
function ask(cluster: VirtualCluster, id: number): ControlReply[] {
  const replies: ControlReply[] = [];
  const before = cluster.onReply;
  cluster.onReply = (reply) => {
    if ('id' in reply && reply.id === id) replies.push(reply);
    else before(reply);
  };
  cluster.tell('h1', { op: 'place', id, wishes: { ...anywhere, wait } });
  return replies;
}

test('a free CPU costs no more than one question', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  work(cluster, 0, 5);
  const said: string[] = [];
  cluster.lose = (_from, _to, bytes) => {
    const type = decodePacket(bytes)!.body.type;
    if (type !== 'state') said.push(type);
    return false;
  };
  const replies = ask(cluster, 1);
  cluster.run(10);
  expect(replies).toMatchObject([{ op: 'placed' }]);
  expect(['', 'reserve reply']).toContain(said.join(' '));
});

test('a command waits as long as programs use all CPUs', () => {
  const cluster = createVirtualCluster({ nodes: names.map((name) => ({ name })) });
  work(cluster, 3, 10);
  const replies = ask(cluster, 1);
  work(cluster, 3, 5);
  expect(replies).toMatchObject([{ op: 'waiting' }]);
  work(cluster, 0, 5);
  expect(replies).toMatchObject([{ op: 'waiting' }, { op: 'placed' }]);
});
