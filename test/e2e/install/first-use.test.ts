/** Tests `dsh -H` without a cluster, on hosts that have neither dsh nor Node.js. */
import { describe, expect, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';

describe('the first use of a host', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts({ hasNodejs: false, areTrusted: true });
  const { check, run, sudo } = hosts;
  const listInstalled = (): Promise<string> =>
    check('ls /var/tmp/dsh-$UID/lib 2>/dev/null || :', 'h2');
  const ONE_RUNNER = /^dsh-runner-\w{12}$/;
  const fakeOnH2 = (name: string, script: string): Promise<string> =>
    sudo(
      'h2',
      `cd /usr/local/bin; cat >${name} <<'END'\n#!/bin/sh\n${script}\nEND\nchmod 755 ${name}`,
    );

  async function expectOneLine(pattern: RegExp, command = 'dsh -H h2 true'): Promise<void> {
    const { status, stderr } = await run(command);
    expect({ status, lines: stderr.split('\n') }).toEqual({
      status: 125,
      lines: [expect.stringMatching(pattern), ''],
    });
  }

  test('sends at most 3 MB, prints nothing in a script, and is not repeated after a reboot', async () => {
    const countSent = async () =>
      Number(await check('cat /sys/class/net/eth0/statistics/tx_bytes'));
    const before = await countSent();
    expect(await check('dsh -H h2 true')).toBe('');
    expect((await countSent()) - before).toBeLessThan(3e6);
    await hosts.reboot('h2');
    const command = `echo mine >file; dsh -v -H h2 sh -c 'hostname; cat file; exit 7'`;
    // A command that is sent in the second after a crash is lost, so let the agent notice.
    await check('wait_for eval "! pgrep -x ssh >/dev/null"');
    expect(await run(command)).toMatchObject({
      status: 7,
      stdout: 'h2\nmine\n',
      stderr: expect.stringMatching(/^dsh: h2\ndsh: h2: waited for .*\n$/),
    });
  });

  test('shows progress on a terminal', async () => {
    const output = await check(`script -qec 'dsh -H h2 true; dsh -H h2 true' /dev/null`);
    expect(output).toBe('dsh: h2: installing dsh on first use');
  });

  test('accepts every form of destination', async () => {
    await hosts.configureSsh('Host my_box\n HostName h2');
    const script =
      'for host in my_box ben@h2 root@10.77.0.12 ssh://anna@h2:22 h1; do dshctl trust $host >/dev/null; dsh -H $host hostname; done';
    expect(await check(script)).toBe('h2\nh2\nh2\nh2\nh1');
  });

  test('supports detached jobs, but says that queueing needs a cluster', async () => {
    expect(await check('dshctl logs -f $(dsh -q --detach -H h2 hostname)')).toBe('h2');
    await expectOneLine(
      /to queue for it, use --detach=h2 .* own machine, run dshctl up h2/,
      'dsh -H h2 --gpus 1 true',
    );
  });

  test('by fifty commands at once installs once', async () => {
    await fakeOnH2('gzip', 'echo >>~/installs; exec /bin/gzip "$@"');
    expect(await check('seq 50 | xargs -P50 -I{} dsh -H h2 hostname | uniq -c')).toBe('50 h2');
    expect(await check('wc -l <installs', 'h2')).toBe('1');
  });

  test('by several agents at once leaves one installation', async () => {
    const script =
      'mkdir -m 700 a; seq 6 | xargs -P6 -I{} env DSH_AGENT=$PWD/a/{} dsh -H h2 hostname | uniq -c';
    expect(await check(script)).toBe('6 h2');
    expect(await listInstalled()).toMatch(ONE_RUNNER);
  });

  test.each([
    ['the connection breaks', 'head -c 99999 >/dev/null; pkill -KILL -u anna -x sshd; exit 1'],
    ['the installer is killed', 'head -c 99999; pkill -KILL -s 0'],
    ['the data is cut short', 'head -c 99999 | /bin/gzip -d'],
  ])('can be repeated after %s', async (_, gzip) => {
    await fakeOnH2('gzip', gzip);
    await expectOneLine(/^dsh: h2: cannot install dsh: .*try again$/);
    await sudo('h2', 'rm /usr/local/bin/gzip');
    expect(await check('dsh -H h2 hostname')).toBe('h2');
    expect(await listInstalled()).toMatch(ONE_RUNNER);
  });

  test('reports full disks, and then uses whichever has room', async () => {
    await sudo(
      'h2',
      `mkdir /var/tmp/dsh-1000
      for each in /var/tmp/dsh-1000 /tmp /home/anna; do mount -t tmpfs -o size=1M,uid=1000,mode=700 t $each; done
      cp -a /root/homes/anna /home`,
    );
    await expectOneLine(
      /^dsh: h2: cannot install dsh: .*\/tmp has only 1MiB of free space, .*dsh needs \dMiB/,
    );
    expect(
      await check(
        'find /var/tmp/dsh-1000 /tmp -mindepth 1; ls -A | grep -e dsh -e local || :',
        'h2',
      ),
    ).toBe('');
    await sudo('h2', 'mount -o remount,size=20M /home/anna');
    expect(await check('dsh -H h2 hostname')).toBe('h2');
  });

  test('reports a disk that fills up during the installation', async () => {
    await sudo(
      'h2',
      'mkdir /var/tmp/dsh-1000; mount -t tmpfs -o size=20M,uid=1000,mode=700 t /var/tmp/dsh-1000',
    );
    await fakeOnH2('gzip', '/bin/gzip -d; cat /dev/zero >/var/tmp/dsh-1000/other 2>&-; exit 0');
    await expectOneLine(/^dsh: h2: cannot install dsh: .*No space left on device/);
    expect(await listInstalled()).toBe('');
  });

  test('never prompts for a password, not even on a terminal', async () => {
    await check('rm .ssh/authorized_keys', 'h2');
    await expectOneLine(
      /Permission denied.*; run ssh-copy-id h2/,
      `script -qec 'dsh -H h2 true' /dev/null >&2`,
    );
    await hosts.expectClean('h2');
  });

  test.each([
    ['-s', 'Darwin', /the host runs Darwin, but dsh needs Linux/],
    ['-m', 'aarch64', /architecture, aarch64; npm pack includes them if Debian's cross/],
    ['-m', 'riscv64', /architecture, riscv64; build dsh on that host/],
  ])('names the fix if uname %s prints %s', async (option, answer, pattern) => {
    await fakeOnH2('uname', `[ "$1" = ${option} ] && echo ${answer} || /bin/uname "$@"`);
    await expectOneLine(pattern);
    await hosts.expectClean('h2');
  });

  test('repairs a damaged installation, and works beside an incompatible one', async () => {
    await check(
      'dsh -H h2 true; pkill -f agent[.]cjs; wait_for eval "! pgrep -f agent[.]cjs >/dev/null"',
    );
    const old = `echo 'echo "dshexec: expected --serve" >&2; exit 125' | install -D /dev/stdin .local/bin/dshexec`;
    await check(`rm /var/tmp/dsh-$UID/lib/*/dist/*/dsh-files; ${old}`, 'h2');
    expect(await check('dsh -H h2 hostname')).toBe('h2');
  });

  test('installs programs again that vanish under a running command', async () => {
    const script = `dsh -q -H h2 sh -c 'touch begun; until [ -e stop ]; do sleep 0.1; done; echo over' &
      trap 'touch stop' EXIT; wait_for test -e begun
      ssh h2 'rm -r /var/tmp/dsh-$UID'; dsh --node-dir /opt -H h2 hostname
      ssh h2 'rm /var/tmp/dsh-$UID/lib/*/dist/*/dsh-files'; dsh --node-dir /mnt -H h2 hostname
      ssh h2 'rm -r /var/tmp/dsh-$UID'; pkill -KILL -x ssh; touch stop; wait $!`;
    expect(await check(script)).toBe('h2\nh2\nover');
  });

  test('does not compress on a fast link to a host that is slow to respond', async () => {
    const delay = `perl -e 'while (sysread STDIN, $_, 1e6) { select undef, undef, undef, 0.01; syswrite STDOUT, $_ }'`;
    await check(`cat >.bashrc <<'END'\nexec > >(${delay})\nEND`, 'h2');
    await check(`dsh -H h2 true; wait_for grep -rqs compression /tmp/dsh-$UID`);
    await check(`if pgrep -f 'Compression[=]yes'; then false; fi`);
    expect(await sudo('h2', 'grep -c Accepted /var/log/sshd')).toBe('1');
  });

  test('ignores a directory that another user has planted', async () => {
    await sudo('h2', 'install -d -o ben -m 777 /var/tmp/dsh-1000');
    expect(await check('dsh -H h2 hostname; ssh h2 ls -A /var/tmp/dsh-1000')).toBe('h2');
  });

  test.for([
    ['no daemon has measured it', 'none'],
    ['the kernel cannot see past a jump host', 'h3'],
  ])(
    'compresses on a slow link, although %s',
    {
      tags: ['tap-devices'],
    },
    async ([, jumpHost], { onTestFinished }) => {
      await hosts.configureSsh(`Host h2\n ProxyJump ${jumpHost}`);
      await check('dshctl trust h2');
      await hosts.fresh.lab.host('h2').setLink('wifi');
      onTestFinished(() => hosts.fresh.lab.host('h2').setLink('none'));
      await check(`dsh -H h2 true; wait_for pgrep -f 'Compression[=]yes'`);
      await check(`wait_for grep -rqs 'resume the transport succeeded' /tmp/dsh-$UID`);
      const logins = await check(`dsh -H h2 true; pgrep -cf '^ssh .*--transport'`);
      expect(logins, 'the first login stays').toBe('2');
    },
  );
});
