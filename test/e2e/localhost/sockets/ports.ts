/** Checks which server a connection to loopback reaches, and how a command's ports appear locally. */
import { expect, test } from 'vitest';
import type { SocketLab } from '../fixtures/socket-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: SocketLab): void {
  test("loopback is the caller's, and other traffic is native", async () => {
    await lab.serve(':::7001');
    await lab.serve(':::7001 :::7002', { host: 'h2' });
    const ask = (addresses: string) => lab.check(`dsh -H h2 peer ask ${addresses} 2>&1`);
    expect(await ask('7001 ::1:7001 0.0.0.0:7001 :::7001 ::ffff:127.0.0.1:7001')).toBe(
      'h1 h1 h1 h1 h1',
    );
    expect(await ask('7002 ::1:7002')).toBe('ECONNREFUSED ECONNREFUSED');
    expect(await ask('127.0.0.53:7001 h2:7001')).toBe('h2 h2');
    expect(await lab.check('dsh --localhost=node -H h2 peer ask 7001 7002')).toBe('h2 h2');
    await lab.serve('7003', { prefix: 'dsh --localhost=node -H h2' });
    expect(await lab.check('peer ask 7003')).toBe('ECONNREFUSED');
    await lab.serve('53', { host: 'h2', user: 'root' });
    expect(await ask('53')).toBe('h2');
  });

  test("a command's port exists from listen until close, or until the command ends", async () => {
    const command = lab.python(
      'dsh -H h2',
      `
      for _ in range(20):
          listen("7001").close()
          assert ask("7001") == "ECONNREFUSED"
      shared = [socket.create_server(("", 7002), reuse_port=True) for _ in range(2)]
      shared[1].close()
      unbound = socket.socket()
      unbound.listen()
      for each in shared[0], unbound, listen("::1:7003"): serve(each)
      ports = f"7001 7002 {unbound.getsockname()[1]} ::1:7003 h1:7002"
      open("ports", "w").write(ports)
      wait_for_file("done")`,
    );
    const ports = await lab.waitForFile('ports', 'h1');
    expect(await lab.check(`peer ask ${ports}; touch done`)).toBe(
      'ECONNREFUSED h2 h2 h2 ECONNREFUSED',
    );
    expect(await command).toBe('');
    expect(await lab.check('peer ask 7002 ::1:7003')).toBe('ECONNREFUSED ECONNREFUSED');
  });

  test('a fixed port that is taken on the caller fails, and an ephemeral one does not', async () => {
    await lab.serve('7001 40001');
    await lab.serve('7002', { prefix: 'dsh -H h3' });
    await lab.serve('7003', { prefix: 'dsh -H h1' });
    expect(await lab.check('dsh -H h2 peer ask 7002 7003')).toBe('h3 h1');
    for (const port of ['7001', '7002', '7003']) {
      const { output } = await lab.serve(port, { prefix: 'dsh -H h2' });
      expect(output).toMatch(/^dsh: port \d+ is in use .*--localhost=node.*\nEADDRINUSE$/);
    }
    expect(await lab.python('dsh -H h2', 'serve(listen("40001")); print(ask("40001"))')).toMatch(
      /^dsh: port 40001 is not forwarded .*\nh2$/,
    );
  });

  test("a job reaches the caller's servers and named ports, but no other job's", async () => {
    await lab.serve('7001');
    await lab.check(`dsh --detach -H h3 --localhost=7002 sh -c 'peer serve 7002 7004 >remote'
      dsh --detach -H h1 --localhost=7003 env -i sh -c 'peer serve 7003 7005 >local'
      dsh --detach -H h1 sh -c 'dsh -H h3 peer serve 7006 >nested'`);
    await lab.check(
      "dsh --detach -H h1 sh -c 'peer serve 7007 >foreign'; wait_for grep -qs listening foreign",
      { host: 'h3' },
    );
    for (const name of ['remote', 'local', 'nested']) await lab.waitForFile(name, 'listening');
    expect(await lab.check('peer ask 7002 7004 7006')).toBe('h3 ECONNREFUSED ECONNREFUSED');

    const input = `#!/bin/bash
      peer ask 7001 7002 7003; peer ask 7004 7005 7006 7007
      read < <(peer serve 7001 7004 7005); srun peer ask 7001 7004 7005`;
    const batch =
      'PATH=~/.local/lib/dsh/bin/slurm:$PATH; dshctl logs $(sbatch --parsable -W -w h2 -o out) 2>&1';
    expect(await lab.check(batch, { input })).toContain('port 7001 is also in use');
    expect(lab.readFile('out')?.trimEnd().split('\n')).toEqual([
      'h1 h3 h1',
      'ECONNREFUSED ECONNREFUSED ECONNREFUSED ECONNREFUSED',
      'h2 h2 h2',
      expect.stringContaining('terminating the processes that the command has left running'),
    ]);

    await lab.check(
      `dsh --detach -H h1 bash -c 'read < <(peer serve 7008); dsh -H h2 peer ask 7008 7005 >own'`,
    );
    expect(await lab.waitForFile('own', '\n')).toBe('h1 ECONNREFUSED\n');
  });

  test("a job is told that it reaches another user's port", async () => {
    await lab.serve('7001 7002', { user: 'ben' });
    const log = await lab.check(
      'dshctl logs -f $(dsh --detach -H h2 --localhost=7002 peer ask 7001 7002) 2>&1',
    );
    expect(log.match(/port \d+(?= .* another user)/g)).toEqual(['port 7001']);
  });

  test("the caller's loopback aliases lead to the caller, and host names keep their meaning", async () => {
    await lab.serve('7001 127.0.0.2:7002');
    await lab.serve('0.0.0.0:7001 0.0.0.0:7002', { host: 'h2' });
    const addressOfH1 = await lab.check('dsh -H h2 getent ahostsv4 h1');
    const input =
      '127.0.0.1 shop.test # comment\n127.0.0.2 db.test\n127.0.1.1 h1 blog.test\n::1 six.test\n';
    await lab.check('cat /etc/hosts - >/tmp/hosts; mount --bind /tmp/hosts /etc/hosts', {
      user: 'root',
      input,
    });
    try {
      const addresses = 'shop.test:7001 db.test:7002 blog.test:7001 db.test:7001 127.0.1.1:7001';
      for (const option of ['', '--node-system']) {
        expect(await lab.check(`dsh -H h2 ${option} peer ask ${addresses}`)).toBe(
          'h1 h1 h1 ECONNREFUSED h2',
        );
      }
      expect(await lab.check('dsh -H h2 getent hosts six.test')).toMatch(/^::1 /);
      expect(await lab.check('dsh -H h2 getent ahostsv4 h1')).toBe(addressOfH1);
      await lab.serve('db.test:7001', { prefix: 'dsh -H h3' });
      for (const prefix of ['', 'dsh -H h3']) {
        expect(await lab.check(`${prefix} peer ask db.test:7001 7001`)).toBe('h3 h1');
      }
    } finally {
      await lab.check('umount /etc/hosts', { user: 'root' });
    }
  });

  test('a command that needs no forwarded files gets a notice, or forwarding on request', async () => {
    for (const host of ['h1', 'h2']) await lab.serve('7001', { host });
    const ask = (option: string) =>
      lab.check(`cd; dsh -H h2 --node-system --node-dir ~ ${option} peer ask 7001 2>&1`);
    expect(await ask('--localhost=node')).toBe('h2');
    expect(await ask('')).toMatch(/^dsh: h2: localhost is the node's own.*\nh2$/);
    expect(await ask('--localhost=caller')).toBe('h1');
  });

  test("a node that has the caller's network but not its files does not collide with itself", async () => {
    const script =
      'from peer import *; serve(listen("7001")); print(ask("7001"), os.path.exists("/.dsh"))';
    const input = `mount -t tmpfs none /mnt; cp peer.py /mnt; cd /mnt
      export DSH_RSH='ssh -o StrictHostKeyChecking=accept-new -o HostName=h1'; /home/anna/.local/bin/dshctl trust alias >/dev/null
      /home/anna/.local/bin/dsh -n -H alias --localhost=caller python3 -c '${script}' 2>&1`;
    expect(await lab.check('unshare -m sh -e', { user: 'root', input })).toBe('h1 True');
  });

  test('a daemon keeps its port and its access after dsh has exited', async () => {
    await lab.serve('7001');
    await lab.check(`dsh -H h2 sh -c 'setsid sh -c "touch started; until [ -e go ]; do sleep 0.1; done
      peer ask 7001; exec peer serve 7002" >log 2>&1 & until [ -e started ]; do sleep 0.1; done'; touch go`);
    expect(await lab.waitForFile('log', 'listening')).toBe('h1\nlistening\n');
    expect(await lab.check('peer ask 7002')).toBe('h2');
  });
}
