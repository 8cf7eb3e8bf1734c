/** Tests broadcast discovery with real daemons in network namespaces. */
import { writeFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { builtDaemonPath } from '../../../tools/lab/project-paths.ts';
import { startCustomDaemon } from '../../fixtures/custom-daemons.ts';
import { eventually } from '../../fixtures/eventually.ts';

const BROADCAST = 'broadcast=10.77.0.255\n';

describe('discovery', { tags: ['root', 'namespaces', 'openssh-server', 'iproute2'] }, () => {
  let lab: NetnsLab;
  beforeAll(async () => {
    lab = await startNetnsLab({ hosts: 5, daemons: false });
  });
  afterAll(() => lab.close());

  test('admits the nodes that have the key and have opted in, and runs commands on them', async () => {
    const otherKey = `${lab.directory}/other.key`;
    writeFileSync(otherKey, `1 ${'5a'.repeat(32)}\n`, { mode: 0o600 });
    const h1 = await startCustomDaemon(lab, 'h1', BROADCAST);
    const outsiders = [
      await startCustomDaemon(lab, 'h4', BROADCAST, ['--key', otherKey]),
      await startCustomDaemon(lab, 'h5', ''),
    ];
    const h2 = await startCustomDaemon(lab, 'h2', `${BROADCAST}h2 2 cpus=7`, [
      '--listen',
      '10.77.0.12',
    ]);
    const h3 = await startCustomDaemon(lab, 'h3', BROADCAST, ['--name', 'no-dns']);
    await h1.waitForPeers('h2 ok udp 10.77.0.12', 'no-dns ok udp 10.77.0.13');
    await h2.waitForPeers('h1 ok udp 10.77.0.11', 'no-dns ok udp 10.77.0.13');
    await h3.waitForPeers('h1 ok udp 10.77.0.11', 'h2 ok udp 10.77.0.12');
    expect(await h1.listPeers()).toContainEqual(
      expect.objectContaining({ loadWeight: 2, cpus: 7 }),
    );
    expect((await lab.runFrom('h1', ['dsh', '-H', 'no-dns', 'hostname'])).stdout).toBe('h3\n');
    expect((await lab.runFrom('h1', ['dshctl', 'doctor'])).stdout).toMatch(/3 nodes.*no problems/);
    for (const outsider of outsiders) expect(await outsider.listPeers()).toEqual([]);
  });

  test('follows reloads, and reports a duplicate name, with --listen on all nodes', async () => {
    const h1 = await startCustomDaemon(lab, 'h1', 'broadcast=10.9.9.255', [
      '--listen',
      '10.77.0.11',
    ]);
    expect(h1.log()).toContain('dshd has no address in that subnet');
    await startCustomDaemon(lab, 'h2', BROADCAST, ['--listen', '10.77.0.12']);
    await h1.reload(BROADCAST);
    await h1.waitForPeers('h2 ok udp 10.77.0.12');
    await h1.reload(`${BROADCAST}h2 ssh=me@h2`);
    await h1.waitForPeers('h2 ok udp me@h2');
    await h1.reload(BROADCAST);
    await h1.waitForPeers('h2 ok udp 10.77.0.12');
    await startCustomDaemon(lab, 'h3', BROADCAST, ['--name', 'h2', '--listen', '0.0.0.0']);
    await eventually(() => expect(h1.log()).toContain('ignoring node h2 at 10.77.0.13'));
    await h1.waitForPeers('h2 ok udp 10.77.0.12');
    await h1.reload('');
    await h1.waitForPeers();
  });

  test('follows a node whose address changes and whose clock is a day ahead', async () => {
    const h1 = await startCustomDaemon(lab, 'h1', BROADCAST);
    const preload = `${lab.directory}/skew.cjs`;
    writeFileSync(preload, 'const { now } = Date; Date.now = () => now() + 864e5;');
    const environment = (name: string) => ({
      ...lab.environment(name),
      NODE_OPTIONS: `-r ${preload}`,
    });
    const h5 = await startCustomDaemon({ ...lab, environment }, 'h5', BROADCAST);
    await h1.waitForPeers('h5 ok udp 10.77.0.15');
    await lab.runFrom('h5', [
      'sh',
      '-c',
      'ip -4 address flush eth0; ip address add 10.77.0.99/24 dev eth0',
    ]);
    await h1.waitForPeers('h5 ok udp 10.77.0.99');
    await h5.waitForPeers('h1 ok udp 10.77.0.11');
  });

  test.each([
    [[], 'requires a cluster key: run dshd keygen'],
    [['--auth', 'none'], 'requires a cluster key: remove --auth none'],
  ])('refuses to start without a key (options: %j)', async (options, message) => {
    const file = `${lab.directory}/broadcast-only`;
    writeFileSync(file, BROADCAST);
    const result = await lab.runFrom('h1', [
      process.execPath,
      builtDaemonPath(),
      '-f',
      file,
      ...options,
    ]);
    expect(result).toMatchObject({ status: 1, stderr: expect.stringContaining(message) });
  });
});
