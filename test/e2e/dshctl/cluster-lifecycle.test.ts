/**
 * The life of a user's cluster, on machines that share nothing: made, each machine restarted, one added,
 * one taken out, cleaned up, upgraded, ended. After each step all machines are usable, and nothing of
 * others is gone.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const all = ['h1', 'h2', 'h3', 'h4'] as const;

/** What ben has on each machine, and anna beside dsh. */
const own = `{ set -e; echo ben >/tmp/of-ben; echo ben >/var/tmp/of-ben; chown ben /tmp/of-ben /var/tmp/of-ben
  setpriv --reuid=ben --regid=ben --clear-groups setsid sleep infinity </dev/null >/dev/null 2>&1 &
  setpriv --reuid=anna --regid=anna --clear-groups setsid sleep infinity </dev/null >/dev/null 2>&1 &
  install -d -o anna ~anna/.local ~anna/.local/lib ~anna/.local/lib/dsh-data; echo data >~anna/.local/lib/dsh-data/file; }`;
const listOwn = `ps -eo user,args --no-headers | grep 'sleep infinity$' | sort; cat /var/tmp/of-ben ~anna/.local/lib/dsh-data/file`;

describe('the cluster of a user', {
  tags: ['full-suite', 'namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  let fresh: FreshHosts;
  let ofOthers: string;
  beforeAll(async () => {
    fresh = await startFreshHosts(all);
    await fresh.addNodeJs();
    for (const host of all) await fresh.run(host, own);
    ofOthers = await read('h1', listOwn, 'root');
  });
  afterAll(async () => fresh.close());

  async function read(host: string, line: string, user: 'anna' | 'root' = 'anna'): Promise<string> {
    const { status, stdout, stderr } = await fresh.run(host, line, { user });
    expect({ status, stderr }, stdout).toEqual({ status: 0, stderr: '' });
    return stdout;
  }

  /** Each host gets commands of each other one, and doctor finds nothing. */
  async function expectUsable(hosts: readonly string[]): Promise<void> {
    for (const from of hosts) {
      const commands = hosts.map((to) => `dsh -H ${to} hostname`).join('; ');
      // Where dshctl has installed dsh, it is not on the PATH.
      const path = 'PATH=$PATH:/tmp/dsh-$(id -u)/bin';
      expect(await read(from, `${path}; ${commands}`), from).toBe(`${hosts.join('\n')}\n`);
    }
    expect(await read('h1', 'dshctl doctor')).toMatch(/no problems/);
    for (const host of all) expect(await read(host, listOwn, 'root'), host).toBe(ofOthers);
  }

  /** What a restart leaves of anna's cluster there. */
  async function restart(host: string): Promise<void> {
    await read(host, 'pkill -KILL -u anna -f dsh; rm -rf /tmp/dsh-*', 'root');
  }

  test('is made', async () => {
    await fresh.install('h1', 'anna');
    await read('h1', 'dshctl up h2 h3');
    await expectUsable(['h1', 'h2', 'h3']);
  });

  test.each(['h1', 'h2'])('comes back after a restart of %s', async (host) => {
    await restart(host);
    await read('h1', 'dshctl up h2 h3');
    await expectUsable(['h1', 'h2', 'h3']);
  });

  test('gets a machine, and loses one', async () => {
    await read('h1', 'dshctl up h4');
    await expectUsable(['h1', 'h2', 'h3', 'h4']);
    await read('h1', 'dshctl down h3');
    await expectUsable(['h1', 'h2', 'h4']);
    expect(await read('h3', 'ls -d /tmp/dsh-* 2>/dev/null | cat', 'root')).toBe('');
  });

  test('outlives the clean-up of temporary files', async () => {
    // An age of 0 removes whatever nobody uses, as ten days do.
    const rules = 'd /tmp 1777 root root 0\\nd /var/tmp 1777 root root 0\\n';
    const cleanUp = `cp /var/tmp/of-ben /root; printf '${rules}' >/root/rules
        systemd-tmpfiles --clean /root/rules; cp -p /root/of-ben /var/tmp`;
    for (const host of all) await read(host, cleanUp, 'root');
    expect(await read('h1', 'ls /tmp', 'root')).not.toContain('of-ben');
    await expectUsable(['h1', 'h2', 'h4']);
  });

  test('is upgraded while a command runs', async () => {
    const wait = `until [ -e ${fresh.shared}/upgraded ]; do sleep 0.1; done; echo over`;
    const running = read('h1', `cd ${fresh.shared}; dsh -H h2 sh -c 'echo >begun; ${wait}'`);
    await read(
      'h1',
      `until [ -e ${fresh.shared}/begun ]; do sleep 0.1; done
        cp -r ~/.local/lib/dsh/ new; printf bbbbbbbbbbbb >new/dist/digest; new/packaging/install; rm -r new
        dshctl up; echo >${fresh.shared}/upgraded`,
    );
    expect(await running).toBe('over\n');
    await expectUsable(['h1', 'h2', 'h4']);
  });

  test('ends, and leaves nothing', async () => {
    await read('h1', 'dshctl down');
    for (const host of all) {
      const leftovers = `ls -d /tmp/dsh-* 2>/dev/null; pgrep -u anna -af dsh | cat`;
      expect(await read(host, leftovers, 'root'), host).toBe('');
      expect(await read(host, listOwn, 'root'), host).toBe(ofOthers);
    }
  });
});
