/** Tests that `dsh -H` and `dshctl up` work with the ssh setups that people have. */
import { describe, expect, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';

describe('ssh setups', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts();
  const { check, configureSsh, sudo } = hosts;

  /** Uses each destination without a cluster, then as a node, and expects its real host name. */
  async function expectUsable(hostnames: Readonly<Record<string, string>>): Promise<void> {
    const names = Object.keys(hostnames);
    const runOnAll = (options: string): Promise<string> =>
      check(
        `for host in ${names.join(' ')}; do dsh ${options} -H $host sh -c 'hostname >out'; cat out; done`,
      );
    await check(`dshctl trust ${names.join(' ')}`);
    expect(await runOnAll('')).toBe(Object.values(hostnames).join('\n'));
    expect(await check(`dshctl up ${names.join(' ')}`)).toMatch(/no problems$/);
    await hosts.waitForNodes(...['h1', ...names].toSorted());
    // A queued command needs the node's daemon.
    expect(await runOnAll('-q --wait')).toBe(Object.values(hostnames).join('\n'));
    await check('dshctl jobs --all');
  }

  test('the first build after dshctl up needs no login and no mount', async () => {
    await configureSsh(
      "Host a\n HostName h2\n ProxyCommand sh -c 'echo >>~/logins; exec ssh -W %h:22 %h'",
    );
    await check('dshctl up --submit-only a');
    const count = 'wc -l <logins; pgrep -x dsh-files';
    const before = await check(count);
    const recipe = 'i=0; while [ $$i -lt 90000 ]; do i=$$((i+1)); done; hostname';
    expect(await check(`echo 'x y: ; @${recipe}' >Makefile; dsh-make x y`)).toMatch(/h2$/);
    expect(await check(count)).toBe(before);
  });

  test('a jump host that is also a node', async () => {
    await configureSsh('Host inner\n HostName 10.77.0.13\n ProxyJump h2');
    await expectUsable({ inner: 'h3', h2: 'h2' });
  });

  test.each([
    ['tunnels that end on localhost', '127.0.0.1'],
    ['hosts with the same private address', '172.17.0.2'],
  ])('%s', async (_, address) => {
    for (const host of ['h2', 'h3']) {
      await sudo(host, 'ip address replace 172.17.0.2/32 dev lo');
      await configureSsh(
        `Host in-${host}\n HostName ${address}\n HostKeyAlias ${host}\n ProxyJump ${host}`,
      );
    }
    await expectUsable({ 'in-h2': 'h2', 'in-h3': 'h3' });
  });

  const trustBox = 'dshctl trust box >/dev/null';
  const startOnBox = `${trustBox}; dsh -H box sh -c 'touch begun; until [ -e stop ]; do sleep 0.1; done; hostname' 2>notices &
    wait_for test -e begun`;

  test('a changed alias moves new commands, but not running ones', async () => {
    await configureSsh('Include boxes');
    const script = `printf 'Host box\n HostName h2\n IdentityFile "~/a b"\n IdentityFile ~/.ssh/id_ed25519\n' >.ssh/boxes
      ${startOnBox}; dsh -H box hostname
      sed -i 's/h2/localhost\\n ProxyJump h3/' .ssh/boxes; ${trustBox}; dsh -H box hostname
      pkill -KILL -x ssh; touch stop; wait $!`;
    expect(await check(script)).toBe('h2\nh3\nh2');
  });

  test('another member of a login pool takes new commands, but cannot declare one gone', async () => {
    await configureSsh(`Host box\n UserKnownHostsFile /dev/null
      ProxyCommand sh -c 'exec ssh -W localhost:22 $(cat ~/next)'`);
    // Without an installation in between, this delivers the host's ID together with the preamble.
    await check(`dsh --no-mount -H h2 true; ssh h2 'echo "exec > >(sleep 0.5; cat)" >.bashrc'`);
    const script = `echo h2 >next; ${startOnBox}
      echo h3 >next; pkill -KILL -x ssh; wait_for grep -qE 'another host, h3|restarted' notices; dsh -H box hostname
      echo h2 >next; touch stop; wait $!
      pkill -KILL -x ssh; wait_for eval '! pgrep -x ssh >/dev/null'; dsh -H box hostname`;
    expect(await check(script)).toBe('h3\nh2\nh2');
  });

  test('the session that has started the runner outlasts a stall', async () => {
    await configureSsh('Host box\n HostName h2');
    const script = `${startOnBox}
      first=$(pgrep -x ssh); kill -STOP $first; wait_for grep -q restored notices; kill -CONT $first
      touch stop; wait $!; ssh h2 pgrep -cu anna '^sshd'`;
    expect(await check(script), "both of dsh's sessions, and the one that counts").toBe('h2\n3');
  });

  test('a link-local address', async () => {
    for (const index of [1, 2]) {
      await sudo(`h${index}`, `ip address add fe80::${index}/64 dev eth0 nodad`);
    }
    await configureSsh('Host box\n HostName fe80::2%%eth0');
    await expectUsable({ box: 'h2' });
  });

  test.each(['5m', 'no'])(
    'a ControlMaster that a second factor opened, with ControlPersist %s',
    async (persist) => {
      // The jump makes the daemons need a tunnel, too.
      await configureSsh(`Host box\n HostName 127.0.0.1\n ProxyJump h2
      ControlMaster auto\n ControlPath ~/.ssh/%C\n ControlPersist ${persist}`);
      await check('ssh -fN box &>/dev/null; ssh box rm .ssh/authorized_keys');
      await expectUsable({ box: 'h2' });
      if (persist !== 'no') expect(await sudo('h2', 'cat /var/log/sshd')).not.toContain('preauth');
      const survivor = `dsh -q -H box sh -c 'touch begun; until [ -e cut ]; do sleep 0.1; done; echo over' &
      wait_for test -e begun; pkill -KILL -f '^ssh .*--transport'; touch cut; wait $!`;
      expect(await check(survivor)).toBe('over');
    },
  );

  test("an interactive master is not kept open by dsh's connection", async () => {
    await configureSsh('Host h2\n ControlMaster auto\n ControlPath ~/.ssh/%C');
    await check(`ssh h2 'until [ -e logout ]; do sleep 0.1; done' & wait_for ssh -O check h2
      dshctl trust h2; dsh -H h2 true; ssh h2 touch logout; wait $!`);
  });

  test('a ProxyCommand that takes longer than a direct connection may', async () => {
    const proxy = `ProxyCommand sh -c 'rm ~/slow-%n 2>&- && sleep 16; exec ssh -W %h:22 %h'`;
    await configureSsh(
      `Host a\n HostName h2\n ConnectTimeout 120\n ${proxy}\nHost b\n HostName h3\n ${proxy}`,
    );
    const script =
      'dshctl trust b >log; touch slow-a slow-b; dshctl up a >log & dsh -H b hostname; wait $!; dsh -q --wait -H a hostname';
    expect(await check(script)).toBe('h3\nh2');
  });

  test('login scripts that print, a forced terminal and a RemoteCommand', async () => {
    await configureSsh('Host h2\n RequestTTY force\n RemoteCommand tmux new -A');
    await check(
      String.raw`echo 'echo Welcome; printf warning >&2; cd /tmp; printf "\033]0;title\007"' >.bashrc`,
      'h2',
    );
    await expectUsable({ h2: 'h2' });
  });

  test('noexec on /tmp and /var/tmp', async () => {
    await sudo(
      'h2',
      `mount -t tmpfs -o noexec,mode=1777 t /tmp
      mkdir /var/tmp/dsh-1000; mount -t tmpfs -o noexec,uid=1000,mode=700 t /var/tmp/dsh-1000`,
    );
    await expectUsable({ h2: 'h2' });
  });

  test('root on the remote host joins a single-user cluster', async () => {
    await configureSsh('Host h2\n User root');
    await expectUsable({ h2: 'h2' });
    await check('dshctl uninstall');
    expect(
      await sudo(
        'h2',
        'ls -d /etc/dsh {,/var}/tmp/dsh-0 .config/dsh 2>&- || :; pgrep -x dshd || :',
      ),
    ).toBe('');
  });

  test('one host under two names is added once', async () => {
    const { stdout } = await hosts.run('dshctl up h2 10.77.0.12 localhost');
    expect(stdout).toMatch(
      /12 +FAILED: this is the same host as h2.*\nlocalhost +FAILED: this is the same host as h1/,
    );
    expect(stdout).toMatch(/\nfailed on 2 of 4 hosts: 10.77.0.12, localhost\n$/);
  });

  test('two clusters share one remote account', async () => {
    // Without UDP, each cluster's tunnel has to find its own daemon.
    await configureSsh('Host box\n HostName 127.0.0.1\n User anna\n ProxyJump h2');
    await sudo('h1', 'cat ~anna/.ssh/config >~ben/.ssh/config');
    const asBen = (script: string): Promise<string> =>
      sudo('h1', `su - ben -c 'set -e; ${script}'`);
    const identifyFirst = (): Promise<string> =>
      check('cat .config/dsh/key /tmp/dsh-$UID/dshd.pid', 'h2');
    await check('dshctl up box');
    const first = await identifyFirst();
    expect(await asBen('dshctl up box')).toMatch(
      /alongside that of another cluster\n[^]*no problems$/,
    );
    expect(await identifyFirst()).toBe(first);

    await hosts.reboot('h2');
    expect(await asBen('dsh -q --wait -H box hostname')).toBe('h2');
    expect(await check('dsh -q --wait -H box hostname')).toBe('h2');

    await asBen('dsh -q --detach -H box sh -c "until [ -e go ]; do sleep 0.1; done; echo over"');
    expect(await check('dshctl uninstall')).toMatch(
      /^box +kept the files that another cluster uses/,
    );
    expect(await asBen('touch go; dshctl logs -f 1; dsh -q --wait -H box hostname')).toBe(
      'over\nh2',
    );
    await asBen('dshctl uninstall');
    await hosts.expectClean('h2');
  });
});
