/** Tests dsh on severely overloaded nodes. */
import { describe, expect, test } from 'vitest';
import { startNetnsLab } from '../../../tools/lab/netns.ts';

describe('nodes limited to 40% of a CPU', {
  tags: ['root', 'iproute2', 'openssh-server', 'cpu-quota'],
}, () => {
  test('run all of 500 concurrent commands, starting without an agent', async () => {
    const lab = await startNetnsLab({ hosts: 3, quotaPercent: 40 });
    try {
      const line = 'for i in $(seq 500); do dsh --wait echo ran & done; wait';
      const { stdout, stderr } = await lab.runFrom('h1', ['bash', '-c', line], {
        directory: '/',
        timeoutMs: 200_000,
      });
      expect(stdout.match(/^ran$/gm), stderr).toHaveLength(500);
    } finally {
      await lab.close();
    }
  });
});
