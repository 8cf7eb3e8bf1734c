/** Tests where commands run in a cluster of a laptop and unequal servers. */
import { describe, expect, test } from 'vitest';
import { connectDaemon, daemonSocketPaths } from '../../../src/clients/daemon/control-client.ts';
import { batchTags } from '../../fixtures/batch-lab.ts';
import { useSimulatedCluster } from '../../fixtures/simulated-cluster.ts';

const GIB = 2 ** 30;
const ATTEMPTS_MAX = 10;

describe('a laptop and unequal servers', { tags: [...batchTags, 'make'] }, () => {
  // h4 is the best: h1 is smaller, h2 slower, and h3 has fewer free bytes.
  const { lab, read } = useSimulatedCluster([
    { cpus: 4 },
    { cpus: 128, attributes: '2', totalBytes: 512 * GIB },
    { cpus: 16, totalBytes: 4 * GIB, freeBytes: 3 * GIB },
    { cpus: 16, totalBytes: 256 * GIB, freeBytes: 150 * GIB },
  ]);

  /** On a busy host, a daemon may reply late, and dsh is then right to avoid it. Such a run does not count. */
  async function readUndisturbed(script: string): Promise<string> {
    const environment = lab().environment('h1');
    const daemon = (await connectDaemon(daemonSocketPaths(environment), environment))!;
    try {
      for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
        const { probesMissed } = await daemon.counters();
        const output = await read(script);
        if ((await daemon.counters()).probesMissed === probesMissed) return output;
      }
      throw new Error('a node was late in every run');
    } finally {
      daemon.close();
    }
  }

  test.for([
    'dsh hostname',
    'dsh --wait hostname',
    'dsh --cpus 1 --mem 1G hostname',
    'dshctl logs -f $(dsh --detach hostname)',
    'dshctl logs -f $(dsh --detach --array 1 hostname)',
    'sbatch -QW -o out --wrap hostname; cat out',
    'srun hostname',
  ])('%s runs on the best node', async (script) => {
    expect(await readUndisturbed(script)).toBe('h4');
  });

  test('-vv shows the comparison for a queued job', async () => {
    const output = await readUndisturbed('dsh -vv --wait true 2>&1');
    expect(output).toContain('4 of 4 nodes usable');
    expect(output.match(/(?<=^dsh: )h\d(?= +\d)/gm)).toEqual(['h4', 'h3', 'h1', 'h2']);
  });

  test('on Wi-Fi, a build with nothing to do does not keep the next one local', async () => {
    await lab().host('h1').setLink('wifi');
    const script = `echo 'out: ; @hostname' >Makefile; touch out
      until dshctl status --json | grep -Eq '"rttMs": ?[4-9]'; do sleep .5; done
      dsh make -s; dsh make -s; rm out; dsh make -s`;
    expect(await readUndisturbed(script)).toBe('h4');
  });
});
