/** Follows the handover guide, with a server and a host that resembles a rented container. */
import { describe, expect, test } from 'vitest';
import { buildRestartScript } from '../../../tools/lab/restricted-hosts.ts';
import { openGuideReader } from '../../fixtures/guide-reader.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

/** Keeps each task from reading its script until the code is edited and the laptop is gone. */
const BARRIER = `import os, time
while 'DSH_ARRAY_INDEX' in os.environ and not os.path.exists('/tmp/go'): time.sleep(0.1)`;

describe('the handover guide', { tags: [...syncTags, 'nftables', 'tmux'] }, () => {
  const { sudo, getHosts } = useSyncHosts(['kepler']);

  test('shows what its commands print, while the laptop is away between them', async () => {
    await getHosts().addNodeJs();
    await sudo('kepler', `echo "${BARRIER}" >$(echo /etc/python3.*)/sitecustomize.py`);
    await sudo('pod', 'mkdir /workspace; mount -t tmpfs none /workspace; rm .ssh/id_ed25519');
    const reader = await openGuideReader(getHosts(), 'laptop');
    await reader.type('dshctl up --submit-only kepler');

    await reader.follow('docs/handover.md', {
      until: 'The results directory',
      before: { 'dshctl wait kepler:1': runSweep, 'dshctl fetch pod:1': restartContainer },
      failing: ['dsh --detach=kepler python3 combine.py', 'dshctl wait "$report"', 'dshctl clean'],
    });

    // The container has not become a node.
    await reader.type('job=$(dsh -q --detach=kepler --array 1-6 hostname); dshctl wait $job');
    expect(await reader.type("dshctl logs $job | cut -d' ' -f2 | sort -u")).toBe('kepler');
  });

  function runSweep(): Promise<void> {
    return withoutLaptop(() =>
      sudo('kepler', `touch /tmp/go; su anna -c '/var/tmp/dsh-$UID/bin/dshctl wait 1'`),
    );
  }

  function restartContainer(): Promise<void> {
    return withoutLaptop(async () => {
      await sudo('pod', '/var/tmp/dsh-0/bin/dshctl wait 1');
      await sudo('pod', buildRestartScript(getHosts().lab.host('pod'), 'restarted'));
    });
  }

  async function withoutLaptop(action: () => Promise<unknown>): Promise<void> {
    const laptop = getHosts().lab.host('laptop');
    await laptop.cut();
    await action();
    await laptop.mend();
  }
});
