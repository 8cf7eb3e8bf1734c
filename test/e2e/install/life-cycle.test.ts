/** Tests a user's whole time with dsh: first use, a cluster, reboots, upgrades and removal. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';

const ALL = ['h1', 'h2', 'h3'];
const NOTICE = 'dsh: no other node is reachable; running locally (see dshctl status)';

/** Returns a script that installs a copy of dsh that has another version, and ends the old agent. */
function installVersion(version: string): string {
  return String.raw`cp -r ~/.local/lib/dsh/ new; rm new/dist/*/node; old=$(dsh --version | cut -d' ' -f2)
    grep -rlF $old new/dist new/package.json | LC_ALL=C xargs sed -i "s/$(echo $old | sed 's/[.]/[.]/g')/${version}/g"
    printf %012d ${version.replaceAll('.', '')} >new/dist/digest; new/packaging/install >/dev/null; rm -r new
    while pkill -f agent[.]cjs; do sleep 0.1; done`;
}

describe('the life cycle', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts({ hasDsh: false });
  const { check, run, sudo, waitForNodes } = hosts;
  const install = (): Promise<void> => hosts.fresh.install('h1', 'anna');
  const waitForStatus = (pattern: RegExp): Promise<void> =>
    expect
      .poll(() => check('dsh -H h1 true; dshctl status'), { timeout: 90_000, interval: 500 })
      .toMatch(pattern);

  /** Reboots hosts, and expects a single command to bring them all back. */
  async function expectRecovery(rebooted: readonly string[]): Promise<void> {
    for (const host of rebooted) await hosts.reboot(host);
    await check('dsh -q -H h1 true');
    for (const host of ALL) await check('wait_for pgrep -x dshd', host);
    await waitForNodes(...ALL);
    expect(await check('for node in h2 h3; do dsh -q --wait -H $node hostname; done')).toBe(
      'h2\nh3',
    );
  }

  test('goes from first use through reboots and an upgrade to uninstall, which leaves only job logs', async () => {
    await install();
    await check('dshctl trust h2 ben@h3');
    expect(await check('dsh -H h2 hostname; dsh -H ben@h3 hostname')).toBe('h2\nh3');
    const [, port] = /^web page: http:\/\/localhost:(\d+)\/$/m.exec(
      await check('dshctl up h2 h3'),
    )!;
    const get = String.raw`exec 3<>/dev/tcp/localhost/${port}; printf 'GET / HTTP/1.0\r\nHost: localhost\r\n\r\n' >&3; head -n 1 <&3`;
    expect(await check(get)).toContain('200');
    expect(await check('ps -C dshd -o args=', 'h2')).toMatch(/^dshd .*--name h2/);
    // h2 records a used host only if the job runs on another node.
    await check(`sed -i 's/^h2 /h2 3 /' .config/dsh/cluster
      dshctl wait $(mkdir empty; cd empty; dsh -q --detach=h2 -H h3 true)`);
    expect((await run('dsh -H h2 cat .config/dsh/key')).stdout).toBe('');

    await expectRecovery(['h2']);
    await expectRecovery(['h1']);
    await sudo('h3', 'rm -r /var/tmp/dsh-1000');
    await expectRecovery(ALL);

    await check(installVersion('9.0.0'));
    await waitForStatus(/(?:^h\d\*? +ok .* 9\.0\.0.*\n){3}/m);
    await check(installVersion('8.0.0'));
    const older = await check('dshctl up');
    expect(older).toMatch(/^h2 +kept the newer dsh 9\.0\.0 .*dshd is running$/m);
    expect(older).toContain('install dsh 9.0.0 locally, then run dshctl up');
    expect(await check('dsh -H h2 grep -o "^h2 3" <.config/dsh/cluster')).toBe('h2 3');

    expect(await check('dshctl uninstall')).toMatch(/^h2 .*except the job logs in /m);
    await check(
      'rm -r /var/tmp/dsh-$UID/jobs .local/state/dsh/hosts; rmdir /var/tmp/dsh-$UID .local/state/dsh',
      'h2',
    );
    for (const host of ALL) await hosts.expectClean(host);
    expect(await sudo('h3', 'pgrep -u ben || find /tmp /var/tmp -user ben')).toBe('');
    expect(await check('grep -rl --exclude-dir=.ssh dsh ~ || :')).toBe('');
  });

  test('backs off from a host that rejects logins until one succeeds, but not from one that is booting', async () => {
    await install();
    // Concurrent commands must create a single cluster.
    await check('dshctl up h2 & dshctl up h3; wait $!');
    await waitForNodes(...ALL);
    await sudo('h2', 'echo System is booting up. >/run/nologin; pkill -x dshd');
    onTestFinished(async () => void (await sudo('h2', 'rm -f /run/nologin')));
    await check('pkill -KILL -x dshd; mv .ssh/authorized_keys keys', 'h3');
    await waitForStatus(/^h3: ssh h3 needs a password/m);
    await sudo('h2', `wait_for grep -qE 'nologin|PAM account' /var/log/sshd`);
    const countRefusals = async () => Number(await sudo('h3', 'grep -c preauth /var/log/sshd'));
    const before = await countRefusals();
    expect(await check('for i in $(seq 30); do dsh true; done 2>&1 | uniq -c')).toBe(
      `30 ${NOTICE}`,
    );
    expect((await countRefusals()) - before).toBeLessThan(6);
    const build = String.raw`printf 'all: a b c\na b c:\n\t@dsh true\n' >Makefile; make -j3; make -j3`;
    expect(await check(build)).toBe(`${NOTICE}\n${NOTICE}`);
    // Without an agent, a command that is known to be short asks the daemon directly.
    expect(await check('while pkill -f agent[.]cjs; do sleep 0.1; done; dsh true')).toBe(NOTICE);

    // Simulate a long history of failures, after which a backoff would outlast this test.
    await check(`while pkill -f 'agent[.]cjs|_[_]repair'; do sleep 0.1; done
      sed -i 's/"rejections":[0-9]*/"rejections":9/' /tmp/dsh-$UID/repairs/h[23]`);
    await sudo('h2', 'rm /run/nologin');
    await check('mv keys .ssh/authorized_keys', 'h3');
    expect(await check('dsh -q --wait -H h2 hostname')).toBe('h2');
    await waitForNodes('h1', 'h2');
    await check('dsh -H h3 true');
    await waitForNodes(...ALL);
  });

  test('does not revive a cluster that was stopped while the caller was away', async () => {
    await install();
    // Under sudo, no connection stays open, for whose sake h2 would keep its files.
    await check('SUDO_USER=ben dshctl up h2');
    await hosts.fresh.lab.host('h1').cut();
    await run('/var/tmp/dsh-$UID/bin/dshctl down --timeout 10', 'h2');
    for (const host of ['h1', 'h2']) await hosts.reboot(host);
    await waitForStatus(/^h2: it has left the cluster/m);
    expect(await check('pgrep -x dshd || ls -d /var/tmp/dsh-$UID 2>&- || :', 'h2')).toBe('');
  });

  test('keeps hand-written settings on every node, even through dshctl down', async () => {
    await install();
    await check(
      `mkdir -p .config/dsh; echo 'h2 2 # slow' >.config/dsh/cluster; dshctl up --submit-only`,
    );
    await check(`sed -i 's/^h2 2/h2 5/' .config/dsh/cluster`, 'h2');
    expect(await check('dshctl up h3')).toMatch(/^h2 .*kept its hand-written settings for h2/m);
    await check('/var/tmp/dsh-$UID/bin/dshctl up', 'h2');
    expect(await check('dsh hostname')).toMatch(/^h[23]$/);
    await check('dshctl down');
    expect(await check('cat .config/dsh/cluster')).toMatch(/^h2 2 .*# slow\nh1 .*cpus=0\nh3 /);
    expect(await check('cat .config/dsh/cluster', 'h2')).toMatch(/^h2 5 /);
    await hosts.expectClean('h3');
    await hosts.reboot('h1');
    expect(await check('dsh true')).toContain('dshd is not running');
  });

  test('works with a home directory that all hosts share', async () => {
    const home = `${hosts.fresh.shared}/anna`;
    await sudo('h1', `cp -a /home/anna ${home}`);
    for (const host of ALL) await sudo(host, `mount --bind ${home} /home/anna`);
    await install();
    await check('dshctl up h2 h3');
    await expectRecovery(ALL);
    await check('dshctl down h3');
    expect(await check('dsh true', 'h3')).toContain('dshd is not running');
    expect(await check('dshctl doctor')).toMatch(/2 nodes, .* no problems$/);
    await check('dshctl uninstall');
    for (const host of ALL) await hosts.expectClean(host);
  });

  test('uninstall spares detached jobs, lists the hosts that it cannot reach, and can be repeated', async () => {
    await install();
    await check('dshctl up h2; dshctl trust h3; dsh -q --detach -H h3 sleep 1000');
    expect((await run('dshctl uninstall')).stderr).toContain('there are detached jobs: h1:1');
    await check('dshctl kill 1; dshctl wait 1 || :');
    await check('mv .ssh/authorized_keys keys', 'h2');
    expect(await run('dshctl uninstall')).toMatchObject({
      status: 1,
      stdout: expect.stringContaining('dsh remains on h2; '),
    });
    await hosts.expectClean('h3');
    await check('mv keys .ssh/authorized_keys', 'h2');
    await check('dshctl uninstall');
    for (const host of ALL) await hosts.expectClean(host);
  });

  test.for(['dsh --no-mount -H h2 true', 'dshctl up h2'])(
    "uninstall keeps a host's job logs after %s",
    async (use) => {
      await install();
      await check(use);
      await check('cd /var/tmp/dsh-$UID; mkdir -p jobs/logs/1; echo result >jobs/logs/1/0', 'h2');
      expect(await check('dshctl uninstall')).toContain('except the job logs in /var/tmp/dsh-1000');
      expect(await check('cd /var/tmp/dsh-$UID; ls; cat jobs/logs/1/0', 'h2')).toBe('jobs\nresult');
    },
  );

  test('covers a system-wide cluster without systemd', async () => {
    await hosts.fresh.install('h1');
    await sudo(
      'h1',
      String.raw`printf 'Host box\n HostName 127.0.0.1\n ProxyJump h2\n' >>.ssh/config; dshctl up box`,
    );
    for (const host of ['h1', 'h2']) await hosts.reboot(host);
    expect(await sudo('h1', 'dsh -q --wait -H box hostname')).toBe('h2');
    await sudo('h1', 'dshctl uninstall');
    const list = `pgrep dsh || find /etc /usr/local /root /run /tmp /var/tmp -name 'dsh-fresh-*' -prune -o -name '*dsh*' -print`;
    for (const host of ['h1', 'h2']) expect(await sudo(host, list)).toBe('');
  });
});
