/** Tests clusters on an ssh-only network without a shared filesystem. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { sshOnlyFirewall } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { NodeStatus } from '../../../src/core/wire/node-status.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';

const requirements = ['namespaces', 'iproute2', 'openssh-server', 'debian-root', 'nftables'];

describe('on an ssh-only network', { tags: requirements }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    for (const host of fresh.lab.hosts) await host.setFirewall(sshOnlyFirewall);
    await installIdleGpus(fresh, { h3: 1 });
    await fresh.addNodeJs();
    await fresh.install('h1');
  });
  afterAll(async () => fresh.close());

  async function runOk(
    line: string,
    user: 'root' | 'anna' | 'ben' = 'anna',
    host = 'h1',
  ): Promise<string> {
    const { status, stdout, stderr } = await fresh.run(host, line, { user });
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  }

  /**
   * Polls the HTTP API until the peers' states and routes match. Unlike dshctl, an HTTP request
   * opens no tunnel.
   */
  function waitForPeers(port: number, expected: RegExp): Promise<void> {
    const get = `exec 3<>/dev/tcp/127.0.0.1/${port}
      printf 'GET /api/v1/nodes HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' >&3; tail -n 1 <&3`;
    return waitUntil(String(expected), async () => {
      const { nodes } = JSON.parse(await runOk(get)) as { nodes: NodeStatus[] };
      const others = nodes.filter(({ self }) => !self);
      return expected.test(
        others
          .map(({ name, state, route }) => `${name} ${state} ${route}`)
          .toSorted()
          .join(),
      );
    });
  }
  const allConnected = /^h2 ok ssh,h3 ok ssh$/;

  describe.each([
    ['root', 8383],
    ['anna', 13_002],
  ] as const)('a cluster owned by %s', (owner, port) => {
    test('starts with one node and can be extended', async () => {
      const up = owner === 'root' ? 'dshctl up' : 'dshctl up --port 13000';
      expect(await runOk(up, owner)).toContain('To add a node');
      expect(await runOk('! dsh --wait --cpus 999 true 2>&1')).toContain('more than any node has');
      expect(await runOk('dsh --wait --cpus 1 hostname')).toBe('h1\n');
      expect(await runOk('dshctl up h2 h3', owner)).toContain('no problems');
      await waitForPeers(port, allConnected);
      expect(await runOk('dshctl status')).toMatch(/^h2 +ok .* ssh /m);
    });

    test('distributes commands and queues GPU jobs', async () => {
      const burst = `seq 24 | xargs -P24 -I{} dsh sh -c 'hostname; sleep 1' | sort -u`;
      expect(await runOk(burst)).toMatch(/h2\nh3\n$/);
      const job = `dsh --gpus 1 sh -c 'mkdir gpu && hostname && sleep 0.2 && rmdir gpu'`;
      expect(await runOk(`seq 3 | xargs -P3 -I{} ${job}`)).toBe('h3\n'.repeat(3));
    });

    test('accepts commands from the other nodes too', async () => {
      expect(await runOk('dsh --gpus 1 hostname', 'anna', 'h2')).toBe('h3\n');
    });

    if (owner === 'root') {
      test('reconnects to a node after a network outage and after a reboot', async () => {
        // This includes the agent that `dshctl up` has left, which would restart the daemon itself.
        await runOk('pkill -f agent[.]cjs; :', 'root');
        await fresh.lab.host('h2').disconnect();
        await fresh.lab.host('h3').kill('all');
        await waitForPeers(port, /^h2 unknown none,h3 unknown none$/);
        await fresh.lab.host('h2').reconnect();
        await fresh.lab.host('h3').start();
        await runOk('/usr/local/lib/dsh/packaging/init/rc.dsh start', 'root', 'h3');
        await waitForPeers(port, allConnected);
      });
    } else {
      test('avoids a node that another user has drained', async () => {
        expect(await runOk('dshctl drain', 'ben', 'h2')).toMatch(/^h2: draining for 4h/);
        await waitForPeers(port, /^h2 draining ssh,h3 ok/);
        expect(await runOk('for i in 1 2 3 4; do dsh -x h1 hostname; done | uniq')).toBe('h3\n');
        await runOk('dshctl drain --for 1', 'ben', 'h2');
        await waitForPeers(port, allConnected);
      });

      test('lowers the priority of jobs on a node where another user has an interactive session', async () => {
        const printPriority = `dsh -H h2 sh -c 'echo $(nice) $(chrt -p $$ | grep -o "SCHED_[A-Z]*") $(ionice | cut -d: -f1)'`;
        const setActiveUser = (user: string) =>
          runOk(
            `mkdir -p /run/systemd/seats; echo ACTIVE_UID=$(id -u ${user}) >/run/systemd/seats/seat0`,
            'root',
            'h2',
          );
        const normalPriority = await runOk(printPriority);
        await setActiveUser('ben');
        expect(await runOk(`${printPriority}; ${printPriority}`)).toBe(
          '19 SCHED_IDLE idle\n'.repeat(2),
        );
        // The kernel rate-limits changes of autogroup nice values to one session at a time.
        const lowered = `until [ ! -e /proc/self/autogroup ] || grep -q "nice 19" /proc/self/autogroup; do sleep 0.1; done`;
        await runOk(`seq 6 | xargs -P6 -I{} dsh -H h2 sh -c '${lowered}'`);
        await setActiveUser('anna');
        expect(await runOk(printPriority)).toBe(normalPriority);
        await runOk(`sed -i '/^h2/s/$/ nice=18/' ~/.config/dsh/cluster; dshctl up`);
        expect(await runOk(printPriority)).toMatch(/^18 SCHED_OTHER/);
      });
    }

    test('leaves no tunnel running after dshctl down', async () => {
      await runOk('dshctl down', owner);
      for (const host of ['h1', 'h2', 'h3']) {
        await waitUntil(
          'the tunnels to close',
          async () => (await fresh.run(host, 'pgrep -f [-]tunnel')).status === 1,
        );
      }
    });
  });
});
