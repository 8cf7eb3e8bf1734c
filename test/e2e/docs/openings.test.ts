/** Follows the guides that use a workstation and one server, on hosts that share nothing. */
import { writeFileSync } from 'node:fs';
import { execa } from 'execa';
import { describe, onTestFinished, test } from 'vitest';
import {
  guideTags,
  INSTALL_DSH,
  NODE_MEASUREMENTS,
  useGuideHosts,
} from '../../fixtures/guide-hosts.ts';
import type { GuideReader } from '../../fixtures/guide-reader.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';

/** Forks until a child has the process ID 12000, which then writes its temporary file. */
const TASK = `#!/bin/bash
for _ in {1..2000}; do
  ( [ $BASHPID = 12000 ] || exit 99; exec sh -c 'exec sort -o /tmp/part.$$' )
  status=$?; [ $status = 99 ] || exit $status
done <$0`;

/** Holds a Python program in its first pause, until the test creates a file on its node. */
const BARRIER = `import os, time
sleep = time.sleep
def wait(seconds):
    while not os.path.exists('/dev/shm/go'): sleep(0.1)
time.sleep = wait`;

describe('a guide shows what its commands print', { tags: guideTags }, () => {
  const { openReader, sudo, getHosts } = useGuideHosts(['kepler']);
  const openCluster = (): Promise<GuideReader> =>
    openReader(`command -v dsh || ${INSTALL_DSH}`, 'dshctl up --submit-only kepler');

  test('mount', async () => {
    const { type, follow } = await openCluster();
    await type('VIRTUAL_ENV_DISABLE_PROMPT=1');

    async function takeTemporaryName(): Promise<void> {
      writeFileSync(`${getHosts().shared}/task.sh`, TASK, { mode: 0o755 });
      await type(`cp ${getHosts().shared}/task.sh .`);
      for (const host of ['newton', 'kepler']) {
        await sudo(host, 'echo 11900 >/proc/sys/kernel/ns_last_pid');
      }
      // The local process keeps its file, because sort waits for the end of its input.
      await type(`(sleep 600 | bash <(sed 's/<$0//' task.sh) &)`);
      await type('until [ -e /tmp/part.12000 ]; do sleep 0.5; done');
    }

    await follow('docs/mount.md', {
      before: { 'dsh ./task.sh': takeTemporaryName },
      failing: [
        'dsh -H kepler wc -l ~/.ssh/id_ed25519',
        'dsh ./task.sh',
        '(cd; dsh -H kepler --no-mount ls pi)',
      ],
    });
  });

  test('localhost', { tags: ['curl'] }, async () => {
    const { type, follow } = await openCluster();
    await copyCurl();
    await follow('docs/localhost.md', {
      before: {
        'dsh -H kepler --sh': () => type('until curl -s localhost:8000; do :; done'),
        'dsh -H kepler bash': () =>
          type(
            `(node --inspect -e 'setInterval(() => {}, 1000)' &>/dev/null &); until curl -s localhost:9229; do :; done`,
          ),
      },
      failing: [
        'dsh -H kepler --localhost=node curl -sS localhost:8000',
        "dsh -H kepler bash -c ': </dev/tcp/127.0.0.1/9229'",
      ],
      varying: [/(?<=^\[1\] )\d+/g, /(?<=port 8000) after.*/g],
    });
  });

  /** Gives the workstation this system's curl. git has brought its other libraries along. */
  async function copyCurl(): Promise<void> {
    const { shared } = getHosts();
    await execa('sh', ['-c', `cp /usr/bin/curl /usr/lib/*/libcurl.so.4 ${shared}`]);
    await sudo('newton', `cd ${shared}; cp curl /usr/bin; cp libcurl.so.4 /usr/lib`);
  }

  test('builds', async () => {
    const { follow } = await openCluster();
    await follow('docs/builds.md');
  });

  test('nodejs', async () => {
    const { follow } = await openCluster();
    await follow('docs/nodejs.md');
  });

  test('integrations', async () => {
    const { follow } = await openCluster();
    // The commands start in any order.
    await follow('docs/integrations.md', { varying: [/\bf\d\b/g, /(?<=--seed )\d/g] });
  });

  test('slurm', async () => {
    const { type, follow } = await openCluster();
    await follow('docs/slurm.md', {
      before: { squeue: () => type('until squeue -h -t R | grep -q .; do sleep 0.2; done') },
      varying: [/\b\d:\d\d\b/g],
    });
  });

  test('monitoring', async () => {
    await installIdleGpus(getHosts(), { kepler: 1 });
    onTestFinished(() => sudo('kepler', 'rm /usr/bin/nvidia-smi'));
    const { follow } = await openCluster();
    await follow('docs/monitoring.md', {
      failing: ['dsh python3 combine.py'],
      varying: [...NODE_MEASUREMENTS, /\bf\d\b/g, /(?<= running ).*(?=pretrain)/g],
    });
  });

  test('slow-links', { tags: ['tap-devices'] }, async () => {
    const newton = getHosts().lab.host('newton');
    const { type, follow } = await openCluster();
    await newton.setLink('vpn');
    onTestFinished(() => newton.setLink('none'));
    await follow('docs/slow-links.md', {
      before: {
        'dsh -H kepler tar': () =>
          type('mkdir src; touch src/{1..120}.c; tar cf sources.tar src; rm -r src'),
      },
      // What has been prefetched in time, and so the number of round trips, depends on the load.
      varying: [/\d+(?= round trips)/g],
    });
  });

  test('outages', { tags: ['nftables'] }, async () => {
    const { shared, lab } = getHosts();
    const { type, follow, screen } = await openCluster();
    writeFileSync(`${shared}/sitecustomize.py`, BARRIER);
    await type(`export PYTHONPATH=${shared}`);
    const release = () => sudo('kepler', 'touch /dev/shm/go');

    async function cutAfterFirstRound(meanwhile?: () => Promise<void>): Promise<void> {
      await screen.waitFor(/round 1: \S+\n$/);
      await lab.host('newton').cut();
      try {
        await screen.waitFor(/reconnecting\n$/);
        await meanwhile?.();
      } finally {
        await lab.host('newton').mend();
      }
    }

    async function finishOnNode(): Promise<void> {
      await release();
      await sudo('kepler', 'until find ~anna -name 2.txt | grep -q .; do sleep 0.2; done');
    }

    async function causeOutages(): Promise<void> {
      await cutAfterFirstRound();
      await screen.waitFor(/restored\n$/);
      await release();
    }

    const outages = [causeOutages()];
    await follow('docs/outages.md', {
      before: {
        async 'dsh --sync'() {
          await sudo('kepler', 'rm /dev/shm/go');
          outages.push(cutAfterFirstRound(finishOnNode));
        },
      },
    });
    await Promise.all(outages);
  });
});
