/** Tests that an unchanged workspace costs almost no traffic, and that no change is missed for it. */
import { describe, expect, test } from 'vitest';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { parseLabels } from '../../fixtures/labels.ts';

describe('dsh --sync', { tags: syncTags }, () => {
  const { run, sudo } = useSyncHosts();

  test('receives little for 30,000 unchanged files, and still sees every change', async () => {
    await sudo('laptop', "sed -i '1i Compression no' ~anna/.ssh/config");
    const { stdout, stderr } = await run(`set -e
      for d in {1..300}; do mkdir module-$d; touch module-$d/source-file-{1..100}.c; done; $S true
      count() { awk '/eth0/ { print $2 }' /proc/net/dev; }
      before=$(count); $S true; label receivedBytes echo $(($(count) - before))
      for text in a b; do $S --sh "echo $text >out; touch -d 2020-01-01 out"; done; label text cat out`);
    const { receivedBytes, text } = parseLabels(stdout);
    expect(text, stderr).toBe('b');
    expect(Number(receivedBytes)).toBeLessThan(300_000);
  });
});
