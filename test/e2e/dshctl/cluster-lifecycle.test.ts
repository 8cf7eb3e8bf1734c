/**
 * Tests the life cycle of a per-user cluster on hosts without a shared filesystem: creation,
 * reboots, adding and removing a node, cleanup of temporary files, upgrade and shutdown. After each
 * step, all nodes must be usable, and unrelated files and processes must be intact.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const allHosts = ['h1', 'h2', 'h3', 'h4'] as const;

/** Creates files and processes of ben and anna that are unrelated to dsh. */
const createUnrelated = `{ set -e; echo ben >/tmp/of-ben; echo ben >/var/tmp/of-ben; chown ben /tmp/of-ben /var/tmp/of-ben
  setpriv --reuid=ben --regid=ben --clear-groups setsid sleep infinity </dev/null >/dev/null 2>&1 &
  setpriv --reuid=anna --regid=anna --clear-groups setsid sleep infinity </dev/null >/dev/null 2>&1 &
  install -d -o anna ~anna/.local ~anna/.local/lib ~anna/.local/lib/dsh-data; echo data >~anna/.local/lib/dsh-data/file; }`;
const listUnrelated = `ps -eo user,args --no-headers | grep 'sleep infinity$' | sort; cat /var/tmp/of-ben ~anna/.local/lib/dsh-data/file`;

describe('a per-user cluster', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  let fresh: FreshHosts;
  let unrelatedState: string;
  beforeAll(async () => {
    fresh = await startFreshHosts(allHosts);
    await fresh.addNodeJs();
    for (const host of allHosts) await fresh.run(host, createUnrelated);
    unrelatedState = await runOk('h1', listUnrelated, 'root');
  });
  afterAll(async () => fresh.close());

  async function runOk(
    host: string,
    line: string,
    user: 'anna' | 'root' = 'anna',
  ): Promise<string> {
    const { status, stdout, stderr } = await fresh.run(host, line, { user });
    expect({ status, stderr }, stdout).toEqual({ status: 0, stderr: '' });
    return stdout;
  }

  /**
   * Expects every node to run commands from every node, doctor to find no problems, and unrelated
   * state to be intact.
   */
  async function expectUsable(hosts: readonly string[]): Promise<void> {
    for (const from of hosts) {
      const commands = hosts.map((to) => `dsh -H ${to} hostname`).join('; ');
      // On hosts where dshctl installed dsh, it is not in PATH.
      const path = 'PATH=$PATH:/var/tmp/dsh-$(id -u)/bin';
      expect(await runOk(from, `${path}; ${commands}`), from).toBe(`${hosts.join('\n')}\n`);
    }
    expect(await runOk('h1', 'dshctl doctor')).toMatch(/no problems/);
    for (const host of allHosts) {
      expect(await runOk(host, listUnrelated, 'root'), host).toBe(unrelatedState);
    }
  }

  /** Simulates a reboot: kills anna's dsh processes and removes their files from /tmp. */
  async function reboot(host: string): Promise<void> {
    await runOk(host, 'pkill -KILL -u anna -f dsh; rm -rf /tmp/dsh-*', 'root');
  }

  test('is created by dshctl up', async () => {
    await fresh.install('h1', 'anna');
    await runOk('h1', 'dshctl up h2 h3');
    await expectUsable(['h1', 'h2', 'h3']);
  });

  test.each(['h1', 'h2'])('recovers after a reboot of %s', async (host) => {
    await reboot(host);
    await runOk('h1', 'dshctl up h2 h3');
    await expectUsable(['h1', 'h2', 'h3']);
  });

  test('can add one node and remove another', async () => {
    await runOk('h1', 'dshctl up h4');
    await expectUsable(['h1', 'h2', 'h3', 'h4']);
    await runOk('h1', 'dshctl down h3');
    await expectUsable(['h1', 'h2', 'h4']);
    expect(await runOk('h3', 'ls -d /tmp/dsh-* 2>/dev/null | cat', 'root')).toBe('');
  });

  test('survives the cleanup of temporary files', async () => {
    // An age of 0 removes all unused files at once, as the usual age does after ten days.
    const rules = 'd /tmp 1777 root root 0\\nd /var/tmp 1777 root root 0\\n';
    const cleanUp = `cp /var/tmp/of-ben /root; printf '${rules}' >/root/rules
        systemd-tmpfiles --clean /root/rules; cp -p /root/of-ben /var/tmp`;
    for (const host of allHosts) await runOk(host, cleanUp, 'root');
    expect(await runOk('h1', 'ls /tmp', 'root')).not.toContain('of-ben');
    await expectUsable(['h1', 'h2', 'h4']);
  });

  test('can be upgraded twice while a command runs, which then survives an outage', async () => {
    const wait = `until [ -e ${fresh.shared}/upgraded ]; do sleep 0.1; done; echo over`;
    const command = `dsh -H h2 sh -c 'echo >begun; ${wait}' 2>notices`;
    const running = runOk('h1', `cd ${fresh.shared}; ${command}`);
    // On a busy host, a later login may have taken over from the first, which then carries nothing.
    await runOk(
      'h1',
      `set -e; until [ -e ${fresh.shared}/begun ]; do sleep 0.1; done
        for digest in bbbbbbbbbbbb cccccccccccc; do
          cp -r ~/.local/lib/dsh/ new; printf $digest >new/dist/digest; new/packaging/install; rm -r new
          dshctl up
        done
        cd ${fresh.shared}; pkill -KILL -f 'h2 .*--transpor[t] (start|resume)'
        timeout 60 sh -c 'until grep -q restored notices; do sleep 0.1; done' || cat notices - <<<'not restored' >&2
        echo >upgraded`,
    );
    expect(await running).toBe('over\n');
    await expectUsable(['h1', 'h2', 'h4']);
  });

  test('leaves nothing behind after dshctl down, not even the commands of crashed callers', async () => {
    const command = `/var/tmp/dsh-$(id -u)/bin/dsh -H h1 sh -c 'echo; exec sleep 1000'`;
    for (const host of ['h2', 'h4']) {
      await runOk(host, `{ ${command} 2>/dev/null & } | head -n 1`);
      await runOk(
        host,
        `for signal in STOP KILL; do pkill -$signal -f 'agent[.]cjs|transpor[t]'; done`,
      );
    }
    await reboot('h4');
    await runOk('h1', 'dshctl down');
    for (const host of allHosts) {
      const leftovers = `ls -d /tmp/dsh-* /var/tmp/dsh-*/transports 2>/dev/null; pgrep -u anna -af 'dsh|sleep 1000' | cat`;
      await expect
        .poll(() => runOk(host, leftovers, 'root'), { timeout: 30_000, message: host })
        .toBe('');
      expect(await runOk(host, listUnrelated, 'root'), host).toBe(unrelatedState);
    }
  });

  test("dshctl down spares the user's commands of a system-wide cluster", async () => {
    await runOk('h1', 'dshctl up');
    await fresh.install('h3', 'root');
    await runOk('h3', 'dshctl up h1', 'root');
    const script = 'touch /dev/shm/begun; until [ -e /dev/shm/down ]; do sleep 0.1; done; cat data';
    const outsider = runOk(
      'h3',
      `echo over >data; dsh -q -H h1 --node-dir /dev/shm sh -c '${script}'`,
    );
    const stop =
      'until [ -e /dev/shm/begun ]; do sleep 0.1; done; dshctl down; touch /dev/shm/down';
    expect(await Promise.all([outsider, runOk('h1', stop)])).toEqual([
      'over\n',
      'stopped dshd on 1 node\n',
    ]);
  });
});
