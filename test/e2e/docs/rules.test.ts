/** Runs the examples of the manual's chapters on rules, which share one cluster. */
import { beforeAll, describe, test } from 'vitest';
import { type GuideReader, openGuideReader } from '../../fixtures/guide-reader.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

describe('a chapter shows what its examples print', { tags: [...syncTags, 'tmux'] }, () => {
  const { sudo, getHosts } = useSyncHosts(['kepler']);

  beforeAll(async () => {
    await getHosts().addNodeJs();
    await installIdleGpus(getHosts(), { kepler: 1 });
    await sudo('kepler', 'git config --system user.name A; git config --system user.email a@b');
  });

  async function openReader(): Promise<GuideReader> {
    const reader = await openGuideReader(getHosts(), 'laptop');
    await reader.type('dshctl up --submit-only kepler');
    return reader;
  }

  test('for commands', async () => {
    const { follow } = await openReader();
    await follow('docs/commands.md', {
      failing: ['dsh -x keplr ./simulate', "DSH_GRACE=2 dsh --cpus 1 --sh 'sleep 600 &'"],
    });
  });

  test('for GPUs', async () => {
    const { follow } = await openReader();
    await follow('docs/gpus.md', { varying: [/\d+(?= +holder$)/g] });
  });

  test('for projects', async () => {
    const { type, follow } = await openReader();
    await type('git config --global user.name A; git config --global user.email a@b');
    await follow('docs/projects.md', {
      failing: [
        'dsh --sync -H kepler true',
        "dsh --sync -H kepler --sh 'mkdir wandb; echo 0.93 >wandb/score'",
      ],
    });
  });

  test('for handovers', async () => {
    const { type, follow } = await openReader();
    const finish = (script: string) => type(`dshctl wait $(dsh --detach=kepler --sh '${script}')`);
    const awaitLine = (line: string) =>
      type(`until dshctl logs kepler:3 | grep -q ${line}; do sleep 0.2; done`);

    async function startSaving(): Promise<void> {
      const script = `echo intact >model.pt; echo saved; until [ -e /tmp/again ]; do sleep 0.1; done;\
        exec 3>model.pt; echo saving; sleep 600`;
      await type(`dsh --detach=kepler --sh '${script}'`);
      await awaitLine('saved');
      await type('dshctl fetch kepler:3; ssh kepler touch /tmp/again');
      await awaitLine('saving');
    }

    await type('git init -q ~/sim; cd ~/sim; touch main.py; git add .');
    await type('git -c user.name=A -c user.email=a@b commit -qm Start');
    await finish('echo 1 >first.txt');
    await finish('echo 2 >second.txt');
    await follow('docs/handover.md', {
      from: 'The results directory',
      before: {
        'dshctl fetch kepler:3': startSaving,
        'dshctl fetch kepler:4': () => finish('git commit -q --allow-empty -m Result'),
      },
      failing: ['dshctl fetch kepler:4'],
    });
  });
});
