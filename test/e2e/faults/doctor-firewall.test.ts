/** Tests diagnosis and tunnel fallback when a firewall on one node blocks gossip. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { NodeStatus } from '../../../src/core/wire/node-status.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe('a firewall on one node', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'nftables'],
}, () => {
  const directory = createTemporaryDirectory();
  let lab: NetnsLab;
  beforeAll(async () => {
    lab = await startNetnsLab({ hosts: 3 });
  });
  afterAll(async () => lab.close());

  const run = (line: string) => lab.runFrom('h1', ['sh', '-c', line], { directory });
  const drop = (hook: string) =>
    lab
      .host('h2')
      .setFirewall(`chain ${hook} { type filter hook ${hook} priority 0; udp dport 8181 drop; }`);
  /** Simulates an older dshexec that does not support tunnels. */
  const withoutTunnels = `DSH_EXEC="sh -c '[ \\$0 != --tunnel ] && exec \${DSH_EXEC:-dshexec} \\$0 \\$*'"`;

  function waitFor(expected: string, environment = ''): Promise<void> {
    return waitUntil(expected, async () => {
      const { stdout } = await run(`${environment} dshctl status --json`);
      const [, ...others] = (JSON.parse(stdout) as { nodes: NodeStatus[] }).nodes;
      return (
        others.map(({ state, route }) => (state === 'ok' ? route : 'down')).join() === expected
      );
    });
  }

  test('is diagnosed by dshctl doctor if no tunnel can be opened', async () => {
    await drop('output');
    await waitFor('down,udp', withoutTunnels);
    const { stdout } = await run(`${withoutTunnels} dshctl doctor`);
    expect(stdout).toMatch(
      /^h2: its packets to UDP port 8181 do not reach h1 .*\n.*ufw allow 8181\/udp/m,
    );
  });

  test.each(['output', 'input'])(
    'is bypassed by a tunnel while it drops UDP %s, and gossip returns to UDP afterwards',
    async (hook) => {
      await drop(hook);
      await waitFor('ssh,udp');
      expect((await run('dsh -q --wait --cpus 1 -H h2 hostname')).stdout).toBe('h2\n');
      expect((await run('dshctl doctor')).stdout).toContain('no problems');
      await lab.host('h2').setFirewall('');
      await waitFor('udp,udp');
    },
  );

  test('leaves no tunnel running once it is removed', async () => {
    await waitUntil(
      'the tunnel to close',
      async () => (await run('pgrep -f dsh-[t]unnel')).status === 1,
    );
  });
});
