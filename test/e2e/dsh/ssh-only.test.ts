/** Hosts that share nothing, and between which only ssh passes. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { onlySsh } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { NodeView } from '../../../src/core/wire/control.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { writeIdleGpus } from '../../fixtures/scripted-gpus.ts';

const needs = ['namespaces', 'iproute2', 'openssh-server', 'debian-root', 'nftables'];

describe('where only ssh passes,', { tags: ['full-suite', ...needs] }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2', 'h3']);
    for (const host of fresh.lab.hosts) await host.filter(onlySsh);
    writeIdleGpus(fresh.shared, { h3: 1 });
    await fresh.run('h3', `install ${fresh.shared}/h3/* /usr/local/bin`);
    await fresh.addNodeJs();
    await fresh.install('h1');
  });
  afterAll(async () => fresh.close());

  async function read(
    line: string,
    user: 'root' | 'anna' | 'ben' = 'anna',
    host = 'h1',
  ): Promise<string> {
    const { status, stdout, stderr } = await fresh.run(host, line, { user });
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  }

  /** Asks as the web page does. Unlike dshctl, that opens no tunnel. */
  function waitForPage(port: number, expected: RegExp): Promise<void> {
    const get = `exec 3<>/dev/tcp/127.0.0.1/${port}
      printf 'GET /api/v1/nodes HTTP/1.0\\r\\nHost: localhost\\r\\n\\r\\n' >&3; tail -n 1 <&3`;
    return waitUntil(String(expected), async () => {
      const { nodes } = JSON.parse(await read(get)) as { nodes: NodeView[] };
      const others = nodes.filter(({ self }) => !self);
      return expected.test(
        others
          .map(({ name, state, route }) => `${name} ${state} ${route}`)
          .toSorted()
          .join(),
      );
    });
  }
  const whole = /^h2 ok ssh,h3 ok ssh$/;

  describe.each([
    ['root', 8383],
    ['anna', 13_002],
  ] as const)('the cluster of %s', (owner, port) => {
    test('begins with one machine, and grows', async () => {
      expect(await read('dshctl up', owner)).toContain('To add a machine');
      expect(await read('! dsh --wait --cpus 999 true 2>&1')).toContain('more than any node has');
      expect(await read('dsh --wait --cpus 1 hostname')).toBe('h1\n');
      expect(await read('dshctl up h2 h3', owner)).toContain('no problems');
      await waitForPage(port, whole);
      expect(await read('dshctl status')).toMatch(/^h2 +ok .* ssh /m);
    });

    test('spreads commands, and lets them wait for a GPU', async () => {
      const burst = `seq 24 | xargs -P24 -I{} dsh sh -c 'hostname; sleep 1' | sort -u`;
      expect(await read(burst)).toMatch(/h2\nh3\n$/);
      const job = `dsh --gpus 1 sh -c 'mkdir gpu && hostname && sleep 0.2 && rmdir gpu'`;
      expect(await read(`seq 3 | xargs -P3 -I{} ${job}`)).toBe('h3\n'.repeat(3));
    });

    test('serves the other machines, too', async () => {
      expect(await read('dsh --gpus 1 hostname', 'anna', 'h2')).toBe('h3\n');
    });

    if (owner === 'root') {
      test('finds a host again that was cut off, and one that was restarted', async () => {
        await read('pkill -f agent[.]cjs; :');
        await fresh.lab.host('h2').cut();
        await fresh.lab.host('h3').kill('all');
        await waitForPage(port, /^h2 unknown none,h3 unknown none$/);
        await fresh.lab.host('h2').mend();
        await fresh.lab.host('h3').start();
        await read('/usr/local/lib/dsh/packaging/init/rc.dsh start', 'root', 'h3');
        await waitForPage(port, whole);
      });
    } else {
      test('keeps off a machine whose owner says so', async () => {
        expect(await read('dshctl drain', 'ben', 'h2')).toMatch(/^h2: draining for 4h/);
        await waitForPage(port, /^h2 draining ssh,h3 ok/);
        expect(await read('for i in 1 2 3 4; do dsh -x h1 hostname; done | uniq')).toBe('h3\n');
        await read('dshctl drain --for 1', 'ben', 'h2');
        await waitForPage(port, whole);
      });

      test('comes after the owner', async () => {
        const look = `dsh -H h2 sh -c 'echo $(nice) $(chrt -p $$ | grep -o "SCHED_[A-Z]*") $(ionice | cut -d: -f1)'`;
        const sit = (user: string) =>
          read(
            `mkdir -p /run/systemd/seats; echo ACTIVE_UID=$(id -u ${user}) >/run/systemd/seats/seat0`,
            'root',
            'h2',
          );
        const usual = await read(look);
        await sit('ben');
        expect(await read(`${look}; ${look}`)).toBe('19 SCHED_IDLE idle\n'.repeat(2));
        // The kernel lets only one session change at a time.
        const lowered = `until [ ! -e /proc/self/autogroup ] || grep -q "nice 19" /proc/self/autogroup; do sleep 0.1; done`;
        await read(`seq 6 | xargs -P6 -I{} dsh -H h2 sh -c '${lowered}'`);
        await sit('anna');
        expect(await read(look)).toBe(usual);
        await read(`sed -i '/^h2/s/$/ nice=18/' /tmp/dsh-1000/cluster; dshctl up`);
        expect(await read(look)).toMatch(/^18 SCHED_OTHER/);
      });
    }

    test('leaves no tunnel behind', async () => {
      await read('dshctl down', owner);
      for (const host of ['h1', 'h2', 'h3']) {
        await waitUntil(
          'their end',
          async () => (await fresh.run(host, 'pgrep -f [-]tunnel')).status === 1,
        );
      }
    });
  });
});
