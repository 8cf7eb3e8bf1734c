/** Follows the guide to `dsh --sync`, with a host that resembles a rented container. */
import { describe, test } from 'vitest';
import { openGuideReader } from '../../fixtures/guide-reader.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

describe('the guide to --sync', { tags: [...syncTags, 'tmux'] }, () => {
  const { getHosts } = useSyncHosts();

  test('shows what its commands print', async () => {
    const reader = await openGuideReader(getHosts(), 'laptop');
    await reader.follow('docs/sync.md', {
      failing: [
        'dsh --sync -H pod python3 estimate.py',
        'dsh --sync -H pod python3 estimate.py --rounds 2 >results/1.txt',
        "dsh --sync -H pod --sh 'echo dist >.gitignore'",
      ],
    });
  });
});
