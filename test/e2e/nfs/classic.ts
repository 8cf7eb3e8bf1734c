/** dsh-classic on the file system for which its lock file was made. */
import { expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';

export function testClassic({ read }: Hosts): void {
  test('each command finds what the one before it has written on another node', async () => {
    // Few of them, since each starts Node.js and an ssh: three seconds in these kernels.
    const script = `
      echo 0 >step0
      for k in 1 2 3 4 5 6; do
        dsh-classic -r "echo h$((2 + k % 2))" sh -c "cat step$((k - 1)) >step$k; echo $k >>step$k"
        wc -l <step$k
      done`;
    expect(await read(script)).toBe('2\n3\n4\n5\n6\n7');
  });
}
