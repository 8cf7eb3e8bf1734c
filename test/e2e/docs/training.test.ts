/**
 * Runs the commands of the training guide with the real PyTorch, on hosts that share nothing. The
 * servers have simulated GPUs and no PyTorch.
 */
import { cpSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { cloneCondaEnvironment } from '../../../tools/provision/conda-environments.mjs';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { writeIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';

const SERVERS = ['kepler', 'curie'];
const ENVIRONMENT = '/home/anna/env';
const readBlocks = (heading: string) => readDocSection('docs/guide/training.md', heading).blocks;

describe('the training guide', {
  tags: [...syncTags, 'fuse', 'conda:pytorch'],
  timeout: 1_500_000,
}, () => {
  const { sudo, getHosts } = useSyncHosts(SERVERS);

  test('takes the project from a laptop to servers and a container', async () => {
    await installSoftware();
    await run(readBlocks('Train a model')[0], getHosts().shared);

    expect(await run(readBlocks("Train on the lab's servers")[0])).toContain('saved at step 100\n');
    expect(await run('dshctl jobs --finished')).toMatch(/succeeded +(kepler|curie) .*run\.sh/);

    const stopped = await run(readBlocks('Stop and resume')[0]);
    expect(stopped).toMatch(/^step 150: loss /);
    expect(stopped).toContain(`saved at step ${await readSteps('checkpoints/baseline.pt')}`);

    const [submit, collect] = readBlocks('Run a sweep overnight');
    // Generating the data again would hide that it has not arrived.
    await run("sed -i 's/^    generate(.*/    raise SystemExit(1)/' dataset.py");
    const sweep = await run(`${submit}echo $sweep`);
    await waitWithoutLaptop();
    await run(`sweep=${sweep}${collect}`);
    expect(await readSteps('dsh-results/kepler-1/checkpoints/*')).toBe('200 200 200\n');

    const continued = await run(readBlocks('Continue in a rented container')[0]);
    expect(continued).toContain('resumed at step 200\n');
    expect(await readSteps('checkpoints/lr3.pt')).toBe('300\n');
  });

  async function installSoftware(): Promise<void> {
    const { shared, addNodeJs } = getHosts();
    await addNodeJs();
    cpSync(`${projectDirectory}/examples`, `${shared}/examples`, { recursive: true });
    writeIdleGpus(shared, { kepler: 1, curie: 1 });
    for (const host of SERVERS) await sudo(host, `cp ${shared}/${host}/* /usr/bin`);
    cloneCondaEnvironment('pytorch', `${shared}/env`, ENVIRONMENT);
    await sudo('laptop', `mv ${shared}/env ${ENVIRONMENT}; chown -R anna: ${ENVIRONMENT}`);
    cloneCondaEnvironment('pytorch', `${shared}/env`, '/opt/conda');
    await sudo('pod', `mv ${shared}/env /opt/conda; echo 'PATH=/opt/conda/bin:$PATH' >>.bashrc`);
  }

  /** Runs a script on the laptop with the environment active, and returns its stdout. */
  async function run(script = 'false', directory = '~/training', host = 'laptop'): Promise<string> {
    const activate = `export CONDA_PREFIX=${ENVIRONMENT} PATH=${ENVIRONMENT}/bin:$PATH`;
    const { status, stdout, stderr } = await getHosts().run(
      host,
      `set -e; ${activate}; cd ${directory}\n${script}`,
      { user: 'anna', timeoutMs: 600_000 },
    );
    expect(status, stdout + stderr).toBe(0);
    return stdout;
  }

  function readSteps(checkpoints: string): Promise<string> {
    const code = "import sys, torch; print(*[torch.load(path)['step'] for path in sys.argv[1:]])";
    return run(`python3 -c "${code}" ${checkpoints}`);
  }

  async function waitWithoutLaptop(): Promise<void> {
    const laptop = getHosts().lab.host('laptop');
    await laptop.cut();
    await run('/var/tmp/dsh-$UID/bin/dshctl wait 1', '~', 'kepler');
    await laptop.mend();
  }
});
