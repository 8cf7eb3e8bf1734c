/** Checks the defaults, `--localhost`, other accounts, and the ways around the system call filter. */
import { expect, test } from 'vitest';
import type { SocketLab } from '../fixtures/socket-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: SocketLab): void {
  test('a debugger and ssh-agent are refused unless named', async () => {
    await lab.serve('9229');
    expect(await lab.run('dsh -H h2 peer ask 9229 9229 2375')).toMatchObject({
      stdout: 'EACCES EACCES ECONNREFUSED\n',
      stderr:
        'dsh: remote commands may not connect to port 9229 on localhost; to permit it, pass --localhost=9229 or add it to DSH_LOCALHOST\n',
    });
    expect(await lab.check('DSH_LOCALHOST=9229 dsh -H h2 peer ask 9229')).toBe('h1');
    const { stdout, stderr } = await lab.run(`eval "$(ssh-agent)" >/dev/null
      dsh -H h2 env SSH_AUTH_SOCK=$SSH_AUTH_SOCK ssh-add -l; echo $?
      dsh -H h2 --localhost=$SSH_AUTH_SOCK ssh-add -l`);
    expect(stdout).toBe('2\nThe agent has no identities.\n');
    expect(stderr).toContain('pass --localhost=/tmp/ssh-');
    expect(await lab.run('dsh -H h2 --localhost=70000 true')).toMatchObject({
      status: 125,
      stderr: expect.stringMatching(/^dsh: invalid item '70000'.*\n$/),
    });
  });

  test('root reaches and forwards only what is named', async () => {
    await lab.serve('7001');
    await lab.check('/home/anna/.local/bin/dshctl trust h2', { user: 'root' });
    const dsh = '/home/anna/.local/bin/dsh -H h2';
    const script = `${dsh} peer ask 7001; ${dsh} --localhost=7001 peer ask 7001`;
    expect(await lab.check(script, { user: 'root' })).toBe('EACCES\nh1');
    const { output } = await lab.serve('7002 7003', {
      user: 'root',
      prefix: `${dsh} --localhost=7003`,
    });
    expect(output).toContain('port 7002 is not forwarded because you are root');
    expect(await lab.check('peer ask 7002 7003')).toBe('ECONNREFUSED h2');
    // The port belongs to another user's command.
    expect((await lab.serve('7003', { prefix: 'dsh -H h3' })).output).toContain('EADDRINUSE');
  });

  test('a refused recipe command runs again locally', async () => {
    await lab.serve('9229');
    await lab.drain('h1', 'h3');
    const output = await lab.check(`printf 'out:\\n\\tsh script >out\\n' >Makefile
      # A build measures the first command of each kind locally.
      echo 'timeout 1 yes >/dev/null; true' >script; dsh-make -s -j4; rm out
      echo 'touch /dev/shm/tried; peer ask 9229' >script; dsh-make -s -j4; cat out`);
    expect(output).toBe('h1');
    await lab.check('test -e /dev/shm/tried', { host: 'h2' });
  });

  test("other accounts reach neither the caller's servers nor the command's Unix socket", async () => {
    await lab.serve('7001');
    // A connection to an ephemeral port may get that same port, and would then wait for itself.
    const spy = `from peer import *
socket.setdefaulttimeout(1)
tried = set()
while len(tried) < 50:
    for fields in map(str.split, open("/proc/net/tcp")):
        port = str(int(fields[1][-4:], 16)) if fields[1].startswith("0100007F") else "7001"
        if int(port) > 30000: tried.add(time.time() // 0.05)
        if int(port) > 30000 or port == "7001": assert ask(port) != "h1"`;
    const command = lab.python(
      'dsh -H h2',
      `
      names = {ask("7001")}
      open("ready", "w").close()
      while not os.path.exists("done"): names.add(ask("7001"))
      print(*names)`,
    );
    await lab.waitForFile('ready');
    await lab.check(`PYTHONPATH=${lab.hosts.shared} python3 -B`, {
      host: 'h2',
      user: 'ben',
      input: spy,
    });
    await lab.check('touch done');
    expect(await command).toBe('h1');
    await lab.serve('./open.sock', { prefix: 'umask 0; dsh -H h2' });
    expect(await lab.check('peer ask ./open.sock')).toBe('h2');
    expect(await lab.check('peer ask ./open.sock', { user: 'ben' })).not.toBe('h2');
  });

  test("no other way to connect reaches the node's server", async () => {
    for (const host of ['h1', 'h2']) await lab.serve('7001', { host });
    const output = await lab.python(
      'dsh -H h2',
      `
      import ctypes
      libc = ctypes.CDLL(None, use_errno=True)
      print("io_uring", libc.syscall(425, 1, bytes(120)), errno.errorcode[ctypes.get_errno()])
      print("Fast Open", attempt(socket.socket().sendto, b"x", socket.MSG_FASTOPEN, ("127.0.0.1", 7001)))
      os.system("unshare -Urn peer ask 7001")
      libc.prctl(4, 0)
      print("not dumpable", ask("7001"))`,
    );
    expect(output.split('\n')).toEqual([
      'io_uring -1 ENOSYS',
      'Fast Open ENOTSUP',
      'ENETUNREACH',
      'not dumpable h1',
    ]);
  });

  test('a Landlock sandbox stays closed, and affects no other process', async ({ skip }) => {
    await lab.serve('7001');
    const script = `
      import ctypes
      libc = ctypes.CDLL(None)
      if os.fork() == 0:
          libc.prctl(38, 1, 0, 0, 0)
          libc.syscall(446, libc.syscall(444, struct.pack("QQ", 0, 2), 16, 0), 0)
      else: os.wait()
      print(ask("7001"))`;
    skip((await lab.python('', script)) !== 'EACCES\nh1', 'Landlock cannot restrict TCP');
    const lines = (await lab.python('dsh -H h2', script)).split('\n').sort();
    expect(lines).toEqual(['EACCES', expect.stringContaining('from a Landlock sandbox'), 'h1']);
  });

  test('a node without seccomp listeners is used only with consent', async () => {
    // As in WSL 2, every process already has a filter with a listener, and cannot get another.
    const wrapper = `import ctypes, os, struct, subprocess, sys
libc, allow = ctypes.CDLL(None), ctypes.create_string_buffer(struct.pack("HBBI", 6, 0, 0, 0x7FFF0000))
libc.prctl(38, 1, 0, 0, 0)
libc.syscall(317 if os.uname().machine == "x86_64" else 277, 1, 8, struct.pack("HP", 1, ctypes.addressof(allow)))
sys.exit(subprocess.call(sys.argv[1:]))`;
    for (const host of ['h1', 'h3']) {
      await lab.check('cat >/tmp/wrapper.py', { host, input: wrapper });
    }
    const passThrough =
      'import os, sys; os.execv(f"/var/tmp/dsh-{os.getuid()}/bin/dshexec", sys.argv[1:])';
    await lab.check('cat >/tmp/wrapper.py', { host: 'h2', input: passThrough });
    await lab.serve('7001', { host: 'h3' });
    const prefix = `export DSH_EXEC="python3 /tmp/wrapper.py $HOME/.local/bin/dshexec"`;
    const run = (script: string) =>
      lab.run(`${prefix}; PATH=~/.local/lib/dsh/bin/slurm:$PATH; ${script}`);
    const advice = /h3: .*seccomp listeners.*DSH_ALLOW_DEGRADED=1/s;
    expect(await run('dsh -H h3 peer ask 7001; dsh -H h3 true')).toMatchObject({
      stdout: 'h3\n',
      stderr: expect.stringMatching(
        /^dsh: h3: localhost .* locks and sync .* seccomp listeners\n$/,
      ),
    });
    expect(await run('dsh -x h1,h2 hostname')).toMatchObject({
      status: 125,
      stderr: expect.stringMatching(advice),
    });
    const consents = await run(`DSH_ALLOW_DEGRADED=1 dsh -x h1,h2 hostname
      for option in --no-mount --node-system --localhost=node; do (cd; dsh -x h1,h2 $option hostname); done`);
    expect(consents.stdout).toBe('h3\n'.repeat(4));
    expect(await run('dsh -x h2 hostname')).toMatchObject({
      stdout: 'h1\n',
      stderr: expect.stringMatching(advice),
    });
    expect(await run('srun -x h1 hostname')).toMatchObject({ stdout: 'h2\n' });
    // The job service passes an exclusive job's node to -H.
    expect(await run('srun -x h1,h2 --exclusive hostname')).toMatchObject({
      stdout: '',
      stderr: expect.stringMatching(advice),
    });
    expect((await run('dshctl doctor')).stdout).toMatch(advice);
    expect((await run('DSH_ALLOW_DEGRADED=1 dshctl doctor')).stdout).not.toContain('seccomp');
  });
}
