/** Tests that daemons use tunnels if a node's name or address leads elsewhere, but ssh works. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { sendControlRequest } from '../../fixtures/control-socket.ts';
import { startCustomDaemon } from '../../fixtures/custom-daemons.ts';

describe('h1 reaches h3 through a tunnel', {
  tags: ['root', 'namespaces', 'openssh-server', 'iproute2'],
}, () => {
  let lab: NetnsLab;
  beforeAll(async () => {
    lab = await startNetnsLab({ hosts: 4, daemons: false });
  });
  afterAll(() => lab.close());

  async function countersOf(name: string) {
    const reply = await sendControlRequest(lab.host(name).socket, { op: 'counters', id: 1 });
    if (reply.op !== 'counters') throw new Error(reply.op);
    return reply.counters;
  }

  /** Starts h1 to h3. `resolved` is h3's line in /etc/hosts, and `listed` its attribute. */
  async function startCluster(resolved: string, listed = '') {
    writeFileSync(`${lab.directory}/hosts`, `127.0.0.1 localhost\n10.77.0.12 h2\n${resolved}\n`);
    const file = `h1 address=10.77.0.11\nh2\nh3 ${listed}\n`;
    const [h1] = await Promise.all(
      ['h1', 'h2', 'h3'].map((name) => startCustomDaemon(lab, name, file)),
    );
    await h1!.waitForPeers('h2 ok udp h2', 'h3 unknown none h3');
    return async function expectTunnel(): Promise<void> {
      await lab.runFrom('h1', ['dshctl', 'status']);
      await h1!.waitForPeers('h2 ok udp h2', 'h3 ok ssh h3');
      expect((await lab.runFrom('h1', ['dsh', '-H', 'h3', 'hostname'])).stdout).toBe('h3\n');
    };
  }

  test.each([
    ['does not resolve', ''],
    ['resolves to the local host', '127.0.0.1 h3'],
    ["resolves to h2's address", '10.77.0.12 h3'],
  ])('if its name %s', async (_, resolved) => {
    const expectTunnel = await startCluster(resolved);
    await expectTunnel();
  });

  test("if its listed address is now h2's, which gets no gossip that is meant for h3", async () => {
    const expectTunnel = await startCluster('', 'address=10.77.0.12');
    const before = await countersOf('h2');
    await waitUntil('two more packets from h1', async () => {
      const { packetsReceived, packetsRefused } = await countersOf('h2');
      return packetsReceived - packetsRefused >= before.packetsReceived - before.packetsRefused + 2;
    });
    expect((await countersOf('h2')).refused.forged).toBe(before.refused.forged);
    await expectTunnel();
  });

  test('if its listed address is a jump host, whose own cluster has the same node names', async () => {
    await startCustomDaemon(lab, 'h4', 'h1 address=10.77.0.11\nh3', [
      '--name',
      'h3',
      '--cluster-name',
      'other',
    ]);
    const expectTunnel = await startCluster('', 'address=10.77.0.14');
    await waitUntil(
      'gossip from the jump host',
      async () => (await countersOf('h1')).refused.forged > 0,
    );
    await expectTunnel();
  });
});
