/** Tests that a local user cannot hijack a tunnel, and that failed tunnels back off. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { defaultNode } from '../../../../src/core/cluster/cluster.ts';
import { createRoutes, isTunnelAwaited, planTunnels } from '../../../../src/core/gossip/routes.ts';
import { acceptTunnels } from '../../../../src/dshd/network/tunnels.ts';
import { eventually } from '../../../fixtures/eventually.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const peer = defaultNode('h2');
const packet = (text: string): string => `dsh-packet ${btoa(text)}\n`;

test("a local user who impersonates a node does not receive that node's packets", async () => {
  const routes = new Map([
    [peer.id, { ...createRoutes([peer]).get(peer.id)!, timeoutMs: Infinity }],
  ]);
  const received: string[] = [];
  const tunnels = await acceptTunnels({
    socketPath: `${directory}/dshd`,
    self: 1,
    routes: () => routes,
    onOpen() {},
    onPacket(_, bytes) {
      received.push(Buffer.from(bytes).toString());
      return received.at(-1) === 'valid';
    },
  });
  onTestFinished(tunnels.close);
  const open = async (text: string) => {
    const client = { socket: connect(`${directory}/dshd.ssh`), text: '' };
    client.socket.on('data', (piece) => {
      client.text += piece.toString();
    });
    client.socket.write(`Welcome!\nno line breakdsh-node ${peer.id}\n${packet(text)}`);
    await eventually(() => expect(received).toContain(text));
    return client;
  };
  const [real, impostor] = [await open('valid'), await open('forged')];
  tunnels.send(peer.id, Buffer.from('response'));
  await eventually(() => expect(real.text).toContain(packet('response')));
  impostor.socket.write(packet('forged').repeat(500));
  await once(impostor.socket, 'close');
  expect(impostor.text).not.toContain('dsh-packet');
});

test('a node that is down delays only the first command, and is retried with backoff', () => {
  const routes = createRoutes([peer]);
  const seconds = Array.from({ length: 1000 }, (_, second) => second);
  const attempts = seconds.flatMap((second) =>
    planTunnels(routes, 'anna', 1000 * second).map(() =>
      isTunnelAwaited(routes, 1000 * second) ? 'awaited' : second,
    ),
  );
  expect(attempts).toEqual(['awaited', 10, 30, 70, 150, 310, 610, 910]);
  expect(planTunnels(routes, 'ben', 1_000_000)).toEqual(['h2']);
});

test('a login may take two minutes, and is not duplicated until it times out', async () => {
  const routes = createRoutes([peer]);
  const handlers = { routes: () => routes, onOpen() {}, onPacket: () => true };
  const tunnels = await acceptTunnels({ socketPath: `${directory}/slow`, self: 1, ...handlers });
  onTestFinished(tunnels.close);
  const query = (loginId: string): Promise<string> => {
    // This has the effect of an expired backoff.
    routes.get(peer.id)!.attempts.clear();
    return readText(connect(`${directory}/slow.ssh`).end(`dsh-query ${loginId}\n`));
  };
  const startMs = performance.now();
  const relay = connect(`${directory}/slow.ssh`);
  relay.write('dsh-login h2,anna\n');
  await once(relay, 'data');
  tunnels.closeUnused(startMs + 125_000);
  expect(await query('ben')).toContain('dsh-open h2');
  expect(await query('anna')).not.toContain('dsh-open');
  tunnels.closeUnused(performance.now() + 180_000);
  await once(relay, 'close');
  expect(await query('anna')).toContain('dsh-open h2');
});
