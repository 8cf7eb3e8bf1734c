/** What a local user can and cannot do at the socket for tunnels. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { plainNode } from '../../../src/core/cluster/cluster.ts';
import { createRoutes, isTunnelAwaited, planTunnels } from '../../../src/core/gossip/routes.ts';
import { acceptTunnels } from '../../../src/dshd/tunnels.ts';
import { eventually } from '../../fixtures/eventually.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();
const peer = plainNode('h2');
const packet = (text: string): string => `dsh-packet ${btoa(text)}\n`;

test('a user who only names a node takes no packets away from it', async () => {
  const routes = new Map([
    [peer.id, { ...createRoutes([peer]).get(peer.id)!, silentMs: Infinity }],
  ]);
  const received: string[] = [];
  const tunnels = await acceptTunnels({
    socketPath: `${folder}/dshd`,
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
    const end = { socket: connect(`${folder}/dshd.ssh`), text: '' };
    end.socket.on('data', (piece) => (end.text += piece.toString()));
    end.socket.write(`Welcome!\nno line breakdsh-node ${peer.id}\n${packet(text)}`);
    await eventually(() => expect(received).toContain(text));
    return end;
  };
  const [real, liar] = [await open('valid'), await open('forged')];
  tunnels.send(peer.id, Buffer.from('answer'));
  await eventually(() => expect(real.text).toContain(packet('answer')));
  liar.socket.write(packet('forged').repeat(500));
  await once(liar.socket, 'close');
  expect(liar.text).not.toContain('dsh-packet');
});

test('a node that is off delays only the first command, and gets ever fewer logins', () => {
  const routes = createRoutes([peer]);
  const seconds = Array.from({ length: 1000 }, (_, second) => second);
  const tries = seconds.flatMap((second) =>
    planTunnels(routes, 'anna', 1000 * second).map(() =>
      isTunnelAwaited(routes, 1000 * second) ? 'awaited' : second,
    ),
  );
  expect(tries).toEqual(['awaited', 10, 30, 70, 150, 310, 610, 910]);
  expect(planTunnels(routes, 'ben', 1_000_000)).toEqual(['h2']);
});
