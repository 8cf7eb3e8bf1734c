/** Runs the reference project with `dsh --sync`. Only the container has PyTorch. */
import { cpSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { cloneCondaEnvironment } from '../../../tools/provision/conda-environments.mjs';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { parseLabels } from '../../fixtures/labels.ts';

describe('the reference project on a container', {
  tags: [...syncTags, 'conda:pytorch'],
  timeout: 900_000,
}, () => {
  const { run, sudo, getHosts } = useSyncHosts();

  test('trains, is interrupted, edited and resumed, and returns its checkpoint', async () => {
    const { shared } = getHosts();
    cloneCondaEnvironment('pytorch', `${shared}/env`, '/opt/conda');
    cpSync(`${projectDirectory}/examples/training`, `${shared}/training`, { recursive: true });
    await sudo('pod', `mv ${shared}/env /opt/conda; echo 'PATH=/opt/conda/bin:$PATH' >>.bashrc`);
    const project = 'cd ~/training; export VIRTUAL_ENV=~/.venv PYTHONHOME=~/none\n';

    const first = await run(
      `cp -r ${shared}/training ~; ${project} git init -q; $S ./run.sh --steps 100 | tail -2`,
    );
    expect(first.stdout, first.stderr).toBe('saved at step 100 run finished');
    expect(first.stderr).toMatch(/git ignores: (?=.*checkpoints\/)(?=.*data\/)(?=.*logs\/)/);

    // The script saves on SIGTERM, which is what a killed job gets.
    const interrupted = await run(`${project} job=$($S --detach ./run.sh --steps 100000000)
      until dshctl logs $job | grep -q loss; do sleep 0.2; done
      dshctl kill $job >&2; dshctl logs -f $job | grep -oP '(?<=at step ).*'`);
    const [resumedStep, savedStep = NaN] = interrupted.stdout.split(' ').map(Number);
    expect(resumedStep, interrupted.stderr).toBe(100);
    expect(savedStep).toBeGreaterThan(100);

    const lastStep = savedStep + 10;
    const resumed = await run(`${project} sed -i 's/resumed at/continued from/' train.py
      label log; $S ./run.sh --steps ${lastStep} | grep -e continued -e saved; $S --include checkpoints true
      label ignored; git status -s --ignored | grep '!!'`);
    expect(parseLabels(resumed.stdout), resumed.stderr).toEqual({
      log: `continued from step ${savedStep} saved at step ${lastStep}`,
      ignored: '!! checkpoints/',
    });

    await sudo('laptop', `cp ~anna/training/checkpoints/baseline.pt ${shared}`);
    const inspect = `import torch; print(torch.load('${shared}/baseline.pt')['step'])`;
    expect(await sudo('pod', `/opt/conda/bin/python -c "${inspect}"`)).toBe(String(lastStep));
  });
});
