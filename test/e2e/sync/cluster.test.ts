/** Tests `dsh --sync` in a cluster whose remote nodes cannot mount. Only the container has GPUs. */
import { beforeAll, describe, expect, test, vi } from 'vitest';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { syncTags, useSyncHosts } from '../../fixtures/sync-hosts.ts';
import { parseLabels } from '../../fixtures/labels.ts';

describe('dsh --sync in a cluster', { tags: syncTags }, () => {
  const { run, getHosts } = useSyncHosts();

  beforeAll(async () => {
    await installIdleGpus(getHosts(), { pod: 2, laptop: 1 });
    await getHosts().addNodeJs();
    await run('dshctl up pod locked');
    // The rows of a node's GPUs have its state too.
    const countRestricted = async () =>
      (await run('dshctl status | grep -v /gpu | grep -c cannot-mount')).stdout;
    await vi.waitFor(async () => expect(await countRestricted()).toBe('2'), { timeout: 90_000 });
  });

  test('chooses a remote node', async () => {
    const { stdout, stderr } =
      await run(`dsh --sync -x pod --sh 'hostname >out'; label withoutPod cat out
      label withGpu dsh --sync --gpus 1 hostname; dsh --sync -x pod,locked hostname; label noNodeStatus echo $?`);
    expect(parseLabels(stdout), stderr).toEqual({
      withoutPod: 'locked',
      withGpu: 'pod',
      noNodeStatus: '125',
    });
  });

  test('is never chosen automatically', async () => {
    const { stdout, stderr } = await run(
      'label node dsh hostname; dsh -x laptop hostname; label remoteStatus echo $?',
    );
    expect(parseLabels(stdout), stderr).toEqual({ node: 'laptop', remoteStatus: '125' });
    expect(stderr).toContain('use dsh --sync, which needs no root, or');
  });

  test('runs a detached array on GPUs', async () => {
    const task =
      'mkdir -p results; echo $(hostname) $CUDA_VISIBLE_DEVICES >results/$DSH_ARRAY_INDEX';
    const { stdout, stderr } =
      await run(`job=$(dsh --sync --include results --detach --gpus 1 --array 1-4 --sh '${task}')
      dshctl wait $job >&2; label status echo $?; label onGpus grep -l '^pod [01]$' results/*`);
    expect(parseLabels(stdout), stderr).toEqual({
      status: '0',
      onGpus: 'results/1 results/2 results/3 results/4',
    });
  });

  test('returns the checkpoint of a job that is killed', async () => {
    const task = 'trap "echo saved >ck; exit" TERM; echo ready; sleep 600 & wait';
    const { stdout, stderr } = await run(`job=$(dsh --sync --detach --sh '${task}')
      until dshctl logs $job | grep -q ready; do sleep 0.1; done; dshctl kill $job >&2; dshctl wait $job >&2; cat ck`);
    expect(stdout, stderr).toBe('saved');
  });

  test('carries results from one node to the next', async () => {
    const { stdout, stderr } =
      await run(`for node in pod locked pod locked; do dsh --sync -H $node --sh 'hostname >>trail'; done
      label trail cat trail; dsh --sync -H pod rm trail; label remaining dsh --sync -H locked ls`);
    expect(parseLabels(stdout), stderr).toEqual({
      trail: 'pod locked pod locked',
      remaining: 'main.sh',
    });
  });

  test('works through the API', async () => {
    const program = `require('/home/anna/.local/lib/dsh/dist/index.cjs')
      .run('sh', ['-c', 'mkdir results; hostname >results/r'], { sync: true, include: 'results', host: 'pod' })`;
    const { stdout, stderr } = await run(`node -e "${program}"; cat results/r`);
    expect(stdout, stderr).toBe('pod');
  });
});
