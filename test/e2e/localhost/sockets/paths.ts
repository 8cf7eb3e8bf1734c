/** Checks which Unix sockets a command reaches, and that only stale ones look stale. */
import { expect, test } from 'vitest';
import type { SocketLab } from '../fixtures/socket-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: SocketLab): void {
  test("sockets in /run are the caller's, except for system services and the command's own", async () => {
    for (const host of ['h1', 'h2']) {
      await lab.check('mkdir -p -m 777 /run/redis /run/dbus', { host, user: 'root' });
      await lab.serve(`/run/redis/both /run/redis/${host} /run/dbus/bus`, { host });
    }
    const output = await lab.python(
      'dsh -H h2',
      `
      serve(listen("/run/redis/own"))
      print(*map(ask, "/run/redis/both /var/run/redis/h1 /run/redis/h2 /run/redis/own /run/dbus/bus".split()))`,
    );
    expect(output).toBe('h1 h1 ENOENT h2 h2');
    expect(
      await lab.python('dsh -H h2 --localhost=/run/dbus/bus', 'print(ask("/run/dbus/bus"))'),
    ).toBe('h1');
  });

  test('a live socket never looks stale, and a stale one does', async () => {
    const other = await lab.check('mktemp -d');
    await lab.serve(`${other}/local`);
    const { pid } = await lab.serve(`${other}/remote ./a.sock`, { prefix: 'dsh -H h3' });
    const ask = `peer ask ${other}/local ${other}/remote ./a.sock ./missing`;
    expect(await lab.check(ask)).toBe('h1 h3 h3 ENOENT');
    expect(await lab.check(`dsh -H h2 ${ask}`)).toBe('EACCES EACCES h3 ENOENT');
    await lab.check(`kill ${pid}; wait_for test ! -e /proc/${pid}/exe`);
    expect(await lab.check(ask)).toBe('h1 ECONNREFUSED ECONNREFUSED ENOENT');
    expect(await lab.check(`dsh -H h2 ${ask}`)).toBe('EACCES ECONNREFUSED ECONNREFUSED ENOENT');
  });

  test("descriptors and credentials pass over the command's own socket, and otherwise get a notice", async () => {
    await lab.serve('./local');
    const output = await lab.python(
      'dsh -H h2',
      `
      os.umask(0o027)
      server = listen("./first")
      os.rename("first", "own")
      client = connect("./own")
      socket.send_fds(client, [b"x"], [0])
      assert len(socket.recv_fds(server.accept()[0], 1, 1)[1]) == 1
      assert client.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED) == os.getpid()
      assert os.stat("own").st_mode & 0o777 == 0o750
      assert attempt(listen, "./own") == "EADDRINUSE"
      for prefix in "/dev", "/proc/self", "/proc/thread-self":
          for name in "own", "local": connect(f"{prefix}/fd/{os.open('.', 0)}/{name}")
      server.close()
      assert ask("./own") == "ECONNREFUSED"
      client = connect("./local")
      socket.send_fds(client, [b"name\\n"], [0])
      read_all(client)`,
    );
    expect(output).toMatch(/^dsh: cannot pass a file descriptor over a forwarded Unix socket;.*$/);
  });

  test('sockets that listen concurrently are not mixed up, and unused ones are closed', async () => {
    const running = lab.python(
      'dsh -H h2',
      `
      import threading
      unused = socket.socket(socket.AF_UNIX); unused.bind("unused")
      def run(name):
          server = listen(f"./{name}")
          open(f"{name}.ready", "w").close()
          server.accept()[0].sendall(name.encode())
      for name in "abc": threading.Thread(target=run, args=[name]).start()`,
    );
    for (const name of 'abc') await lab.waitForFile(`${name}.ready`);
    const script = 'print(*(connect(f"./{name}").recv(1).decode() for name in "abc"))';
    expect(await lab.python('', script)).toBe('a b c');
    expect(await running).toBe('');
    await lab.check('wait_for eval "! grep -q /unused /proc/net/unix"');
  });

  test('a socket that cannot be found at listen gets a notice', async () => {
    const script =
      's = socket.socket(socket.AF_UNIX); s.bind("a"); os.chdir("/"); s.listen(); ask("7001")';
    expect(await lab.python('dsh -H h2', script)).toMatch(/^dsh: .* between bind and listen;.*$/);
  });
}
