/** Follows the chapter on disk space, with hosts on which dsh has stored nothing else. */
import { describe, test } from 'vitest';
import { openGuideReader } from '../../fixtures/guide-reader.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

describe('the chapter on disk space', { tags: [...syncTags, 'tmux'] }, () => {
  const { getHosts } = useSyncHosts(['kepler']);

  test('shows what its commands print', async () => {
    await getHosts().addNodeJs();
    const { type, follow } = await openGuideReader(getHosts(), 'laptop');
    await type('dshctl up --submit-only kepler');
    await follow('docs/disk-space.md');
  });
});
