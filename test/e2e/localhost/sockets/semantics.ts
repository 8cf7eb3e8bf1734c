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
