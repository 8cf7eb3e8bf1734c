/**
 * Follows the training guide with the real PyTorch, on hosts that share nothing. The servers have
 * simulated GPUs and no PyTorch.
 */
import { describe, expect, test } from 'vitest';
import { cloneCondaEnvironment } from '../../../tools/provision/conda-environments.mjs';
import { openGuideReader } from '../../fixtures/guide-reader.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

const SERVERS = ['kepler', 'curie'];
const ENVIRONMENT = '/home/anna/env';

/** The losses, and the step at which the job is killed. */
const VARYING = [/(?<=loss )[\d.]+/g, /(?<=saved at step )(?!(?:100|300|350)$)\d+/g];

describe('the training guide', {
  tags: [...syncTags, 'fuse', 'nftables', 'tmux', 'conda:pytorch'],
  timeout: 1_500_000,
}, () => {
  const { sudo, getHosts } = useSyncHosts(SERVERS);

  test('takes the project from a laptop to servers and a container', async () => {
    await installSoftware();
    const { type, follow } = await openGuideReader(getHosts(), 'laptop');
    await type(`export CONDA_PREFIX=${ENVIRONMENT} PATH=${ENVIRONMENT}/bin:$PATH`);

    await follow('docs/training.md', {
      varying: VARYING,
      before: {
        // Generating the data again would hide that it has not arrived.
        'dsh --detach=kepler': () =>
          type("sed -i 's/^    generate(.*/    raise SystemExit(1)/' dataset.py"),
        'dshctl wait kepler:1': waitWithoutLaptop,
      },
    });

    const readSteps = (checkpoints: string) => {
      const code = "import sys, torch; print(*[torch.load(path)['step'] for path in sys.argv[1:]])";
      return type(`python3 -c "${code}" ${checkpoints}`);
    };
    expect(await type('dshctl jobs --finished')).toMatch(/succeeded +(kepler|curie) .*run\.sh/);
    expect(await type('dshctl logs baseline | grep ^saved')).toBe(
      `saved at step ${await readSteps('checkpoints/baseline.pt')}`,
    );
    expect(await readSteps('dsh-results/kepler-1/checkpoints/*')).toBe('200 200 200');
    expect(await readSteps('checkpoints/lr3.pt')).toBe('350');
  });

  async function installSoftware(): Promise<void> {
    const { shared, addNodeJs } = getHosts();
    await addNodeJs();
    await installIdleGpus(getHosts(), { kepler: 1, curie: 1 });
    cloneCondaEnvironment('pytorch', `${shared}/env`, ENVIRONMENT);
    await sudo('laptop', `mv ${shared}/env ${ENVIRONMENT}; chown -R anna: ${ENVIRONMENT}`);
    cloneCondaEnvironment('pytorch', `${shared}/env`, '/opt/conda');
    await sudo('pod', `mv ${shared}/env /opt/conda; echo 'PATH=/opt/conda/bin:$PATH' >>.bashrc`);
  }

  async function waitWithoutLaptop(): Promise<void> {
    const laptop = getHosts().lab.host('laptop');
    await laptop.cut();
    const { status, stderr } = await getHosts().run(
      'kepler',
      '/var/tmp/dsh-$UID/bin/dshctl wait 1',
      {
        user: 'anna',
        timeoutMs: 600_000,
      },
    );
    expect(status, stderr).toBe(0);
    await laptop.mend();
  }
});
