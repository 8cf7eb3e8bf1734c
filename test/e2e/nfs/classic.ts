/** NFS tests for dsh-classic, whose lock file was designed for this filesystem. */
import { expect, test } from 'vitest';
import type { Hosts } from './fixtures/hosts.ts';

/** Registers the dsh-classic tests. */
export function testClassic({ read }: Hosts): void {
  test('lets each command read what the previous one wrote on another node', async () => {
    // Only six steps, because each starts Node.js and ssh, which takes three seconds under UML.
    const script = `
      echo 0 >step0
      for k in 1 2 3 4 5 6; do
        dsh-classic -r "echo h$((2 + k % 2))" sh -c "cat step$((k - 1)) >step$k; echo $k >>step$k"
        wc -l <step$k
      done`;
    expect(await read(script)).toBe('2\n3\n4\n5\n6\n7');
  });
}
