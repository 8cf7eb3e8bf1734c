/** A machine that has much more to do than it can. */
import { describe, expect, test } from 'vitest';
import { startNetnsLab } from '../../../tools/lab/netns.ts';

describe('with 40 % of a CPU', {
  tags: ['full-suite', 'root', 'iproute2', 'openssh-server', 'cpu-quota'],
}, () => {
  test('all of 500 commands run, although no agent runs yet', async () => {
    const lab = await startNetnsLab({ hosts: 3, quotaPercent: 40 });
    try {
      const line = 'for i in $(seq 500); do dsh --wait echo ran & done; wait';
      const { stdout, stderr } = await lab.runFrom('h1', ['bash', '-c', line], {
        directory: '/',
        deadlineMs: 200_000,
      });
      expect(stdout.match(/^ran$/gm), stderr).toHaveLength(500);
    } finally {
      await lab.close();
    }
  });
});
