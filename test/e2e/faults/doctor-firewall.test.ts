/** One host has a firewall, and the others have none. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { NodeView } from '../../../src/core/wire/control.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

describe('a firewall', {
  tags: ['full-suite', 'namespaces', 'iproute2', 'openssh-server', 'nftables'],
}, () => {
  const directory = createTemporaryFolder();
  let lab: NetnsLab;
  beforeAll(async () => {
    lab = await startNetnsLab({ hosts: 3 });
  });
  afterAll(async () => lab.close());

  const run = (line: string) => lab.runFrom('h1', ['sh', '-c', line], { directory });
  const drop = (hook: string) =>
    lab
      .host('h2')
      .filter(`chain ${hook} { type filter hook ${hook} priority 0; udp dport 8181 drop; }`);
  /** As an older dshexec, it opens no tunnel. */
  const old = `DSH_EXEC="sh -c '[ \\$0 != --tunnel ] && exec \${DSH_EXEC:-dshexec} \\$0'"`;

  function waitFor(expected: string, variables = ''): Promise<void> {
    return waitUntil(expected, async () => {
      const { stdout } = await run(`${variables} dshctl status --json`);
      const [, ...others] = (JSON.parse(stdout) as { nodes: NodeView[] }).nodes;
      return (
        others.map(({ state, route }) => (state === 'ok' ? route : 'unheard')).join() === expected
      );
    });
  }

  test('is named by the doctor if no tunnel helps', async () => {
    await drop('output');
    await waitFor('unheard,udp', old);
    const { stdout } = await run(`${old} dshctl doctor`);
    expect(stdout).toMatch(
      /^h2: its packets to UDP port 8181 do not reach h1 .*\n.*ufw allow 8181\/udp/,
    );
  });

  test.each(['output', 'input'])(
    'that drops its %s is no problem, and UDP comes back after it',
    async (hook) => {
      await drop(hook);
      await waitFor('ssh,udp');
      expect((await run('dsh -q --wait --cpus 1 -H h2 hostname')).stdout).toBe('h2\n');
      expect((await run('dshctl doctor')).stdout).toContain('no problems');
      await lab.host('h2').filter('');
      await waitFor('udp,udp');
    },
  );

  test('leaves no tunnel behind', async () => {
    await waitUntil('its end', async () => (await run('pgrep -f dsh-[t]unnel')).status === 1);
  });
});
