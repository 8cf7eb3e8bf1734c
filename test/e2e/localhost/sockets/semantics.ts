/** Compares forwarded connections with local ones, and checks what happens to data at a command's end. */
import { expect, test } from 'vitest';
import { testSeed } from '../../../fixtures/seed.ts';
import type { SocketLab } from '../fixtures/socket-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: SocketLab): void {
  test.for([
    ['TCP', '7001', '7002'],
    ['Unix', './local.sock', './remote.sock'],
  ] as const)(
    '%s connections behave like local ones, in both directions',
    async ([, local, remote]) => {
      await lab.serve(local);
      await lab.serve(remote, { prefix: 'dsh -H h2' });
      const expected = await lab.check(`python3 semantics.py ${local} ${testSeed}`);
      expect(expected).toContain('stalled_connection 64');
      expect(await lab.check(`dsh -H h2 python3 semantics.py ${local} ${testSeed} 2>&1`)).toBe(
        expected,
      );
      expect(await lab.check(`python3 semantics.py ${remote} ${testSeed}`)).toBe(expected);
    },
  );

  test('a message does not overtake an earlier change to a file', async () => {
    await lab.serve('7001', { prefix: 'dsh -H h2' });
    const script = `
      client, file, stale = connect("7001", "read value"), os.open("value", os.O_CREAT | os.O_WRONLY), 0
      for number in range(500):
          os.pwrite(file, b"%4d" % number, 0)
          client.send(b"?")
          stale += int(client.recv(4)) != number
      print(stale)`;
    expect(await lab.python('', script)).toBe('0');
  });

  test('a small request overtakes the bulk data of other connections', async () => {
    await lab.serve('7001');
    await lab.python('dsh -H h2', 'ask("7001")');
    await lab.host('h2').limitBandwidth(8000);
    const script = `
      floods, sizes = [connect("7001") for _ in range(8)], []
      def receive(client):
          while True: sizes.append(len(client.recv(1 << 16)))
      for each in floods:
          each.send(b"flood\\n")
          threading.Thread(target=receive, args=[each], daemon=True).start()
      while sum(sizes) < 500000: time.sleep(0.01)
      sizes.clear()
      assert ask("7001") == "h1"
      print(sum(sizes))`;
    // In order of arrival, each of its two responses would wait for 8 MiB.
    expect(Number(await lab.python('dsh -H h2', script))).toBeLessThan(6_000_000);
  });

  test('data sent just before the exit is delivered', async () => {
    await lab.serve('7001 ./a.sock');
    await lab.python('dsh -H h2', 'connect("./a.sock", "count late go").sendall(bytes(900000))');
    await lab.check('touch go');
    expect(await lab.waitForFile('late', '\n')).toBe('900000\n');
    await lab.host('h2').limitBandwidth(20_000);
    await lab.python('dsh -H h2', 'connect("7001", "count size").sendall(bytes(3000000))');
    await lab.host('h2').cut();
    expect(await lab.waitForFile('size', '\n')).toBe('3000000\n');
  });
}
