/** Tests GPU requests, queueing and GPU sharing on hosts with a fake nvidia-smi. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { gpuId, idleGpu, writeGpus, writeIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { shellQuote } from '../../../tools/lab/configuration.ts';

const gpuCounts: Readonly<Record<string, number>> = { h1: 1, h2: 2, h3: 4 };

describe('dsh --gpus', { tags: ['root', 'iproute2', 'openssh-server', 'openssh-client'] }, () => {
  const directory = createTemporaryDirectory();
  let lab: Lab;

  beforeAll(async () => {
    writeIdleGpus(directory, gpuCounts);
    lab = await startNetnsLab({
      hosts: Object.keys(gpuCounts),
      extraPathDirectory: (host) => `${directory}/${host}`,
    });
    await waitUntil('h1 to know all GPUs', async () => (await listFree('h1')).length === 7);
  });
  afterAll(() => lab.close());

  function sh(text: string, from = 'h1'): Promise<CommandResult> {
    return lab.runFrom(from, ['sh', '-c', text], { directory, timeoutMs: 120_000 });
  }

  /** Returns the free GPUs that `from` knows of, as sorted `NODE:INDEX` strings. */
  async function listFree(from: string): Promise<string[]> {
    const { stdout } = await sh('dshctl status --json', from);
    const { nodes } = JSON.parse(stdout) as {
      nodes: { name: string; gpus?: { index: number; state: string }[] }[];
    };
    return nodes
      .flatMap(({ name, gpus = [] }) =>
        gpus.filter(({ state }) => state === 'free').map(({ index }) => `${name}:${index}`),
      )
      .toSorted();
  }

  test.each(['h1', 'h2', 'h3'])(
    'sets the CUDA environment variables for a command on %s',
    async (host) => {
      const { stdout, stderr } = await sh(
        `CUDA_VISIBLE_DEVICES=7 dsh -v -H ${host} --gpus 1 sh -c 'echo $CUDA_DEVICE_ORDER $CUDA_VISIBLE_DEVICES'`,
      );
      // On a busy host, a pending notice may come first.
      expect(stderr).toMatch(new RegExp(`(^|\n)dsh: ${host}\n(dsh: ${host}: waited for .*\n)?$`));
      expect(stdout).toBe('PCI_BUS_ID 0\n');
    },
  );

  test('runs locally on an overlay mount, where a file and its directory have different device numbers', async () => {
    const layers = 'lowerdir=low,upperdir=top/up,workdir=top/work';
    const { status, stdout, stderr } = await sh(`mkdir low top; echo 'echo ran' >low/script
      mount --make-rprivate /; mount -t tmpfs none top; mkdir top/up top/work top/all
      mount -t overlay -o ${layers} none top/all; cd top/all; stat -c %d . script | uniq | wc -l
      dsh -H h1 --gpus 1 --detach true script; dsh -q -H h1 --gpus 1 sh script`);
    expect({ status, stdout }, stderr).toEqual({ status: 0, stdout: '2\n1\nran\n' });
  });

  test('sets no thread count for an array task with a GPU', async () => {
    const { stdout } =
      await sh(`job=$(dsh --detach --gpus 1 --array 1-1 sh -c 'echo \${OMP_NUM_THREADS-unset} >threads')
      dshctl wait $job >&2; cat threads`);
    expect(stdout).toBe('unset\n');
  });

  test('assigns each GPU to one job at a time', async () => {
    const job = `dsh --gpus $((1 + $1 % 4)) sh -c '
      for gpu in $(echo $CUDA_VISIBLE_DEVICES | tr , " "); do
        mkdir held/$(hostname)-$gpu || echo twice >>twice
      done
      sleep 0.2
      for gpu in $(echo $CUDA_VISIBLE_DEVICES | tr , " "); do rmdir held/$(hostname)-$gpu; done
      echo done >>done'`;
    const { stderr } = await sh(`mkdir held; touch twice done
      seq 40 | xargs -P40 -n1 sh -c ${shellQuote(job)} sh`);
    expect(stderr.replaceAll(/dsh: (waiting for|h\d, GPU).*\n/g, '')).toBe('');
    expect(readFileSync(`${directory}/twice`, 'utf8')).toBe('');
    expect(readFileSync(`${directory}/done`, 'utf8')).toBe('done\n'.repeat(40));
  });

  test("keeps a running job's GPUs reserved when all daemons restart", async () => {
    await waitUntil('all GPUs to be free', async () => (await listFree('h1')).length === 7);
    const running = sh(
      'dsh -H h3 --gpus 4 sh -c "touch started; while [ ! -e stop ]; do sleep 0.1; done"',
    );
    await waitUntil('the job to run', async () => (await sh('test -e started')).status === 0);
    for (const host of lab.hosts) {
      await host.kill('dshd');
      await host.startDaemon();
    }
    await waitUntil('h1 to know the other GPUs', async () => (await listFree('h1')).length >= 3);
    expect(await listFree('h1')).toEqual(['h1:0', 'h2:0', 'h2:1']);
    const late = await sh('dsh --wait=5 -H h3 --gpus 1 true');
    expect(late.status).toBe(125);
    expect(late.stderr).toMatch(/timed out after [5-9][.0-9]*s: no node had 1 GPU free/);
    await sh('touch stop');
    expect((await running).status).toBe(0);
    await waitUntil('the GPUs to be free', async () => (await listFree('h1')).length === 7);
  });

  test('reports the queue position and pending reason of a job', async () => {
    const first = sh(
      'dsh -H h1 --gpus 1 sh -c "touch begun; while [ ! -e over ]; do sleep 0.1; done"',
    );
    await waitUntil('the job to run', async () => (await sh('test -e begun')).status === 0);
    const second = sh('dsh -H h1 --gpus 1 true 2>notices; cat notices');
    await waitUntil('the second job to be pending', async () =>
      / pending +1 .* true \(waiting for .*\)\n/.test((await sh('dshctl jobs')).stdout),
    );
    const explain = `dshctl jobs $(dshctl jobs | awk '/ pending / { print $1 }')`;
    await waitUntil('the pending reason', async () =>
      /is waiting for 1 GPU: 0 of 1 free on h1\nh1\/gpu0 has been allocated by root for [\d.]+m?s\n/.test(
        (await sh(explain)).stdout,
      ),
    );
    const killed = await sh('dsh -H h1 --gpus 1 true & sleep 0.5; kill $!; wait $!; echo $?');
    expect(killed.stdout).toBe('143\n');
    await waitUntil('the pending notice', async () => (await sh('test -s notices')).status === 0);
    await sh('touch over');
    expect((await first).status).toBe(0);
    expect((await second).stdout).toMatch(
      /^dsh: waiting for 1 GPU.*\n(dsh: waiting for .*\n)*dsh: h1, GPU 0, after [\d.]+s\n$/,
    );
    expect((await sh('dshctl jobs')).stdout).toBe('');
  });

  test('shares one GPU between jobs, and does not count reserved memory twice once it is in use', async () => {
    const script =
      'echo $$ >>pids; until [ -e release ]; do sleep 0.1; done; echo $NVIDIA_VISIBLE_DEVICES';
    const sharingJobs = [1, 2].map(() => sh(`dsh -H h1 --gpu-mem 60G sh -c '${script}'`));
    await waitUntil('both jobs to run', async () => (await sh('wc -l <pids')).stdout === '2\n');
    const [id, pid] = [gpuId('h1', 0), (await sh('head -n 1 pids')).stdout.trim()];
    writeGpus(
      `${directory}/h1`,
      [`${id}, NVIDIA H200, 143771, 51200, 0`],
      [`${id}, ${pid}, 51200`],
    );
    await waitUntil('dshd to see the memory usage', async () =>
      /h1\/gpu0 +shared +140GiB +50GiB +20.4GiB +0% +root/.test((await sh('dshctl status')).stdout),
    );
    for (const request of ['--gpus 1', '--gpu-mem 21G']) {
      expect((await sh(`dsh -H h1 --wait=0.5 ${request} true`)).status).toBe(125);
    }
    expect((await sh('dsh -H h1 --gpu-mem 20G touch release')).status).toBe(0);
    for (const sharingJob of sharingJobs) {
      expect(await sharingJob).toMatchObject({ status: 0, stdout: `${id}\n` });
    }
  });

  test('avoids GPUs that are used outside dsh, and shows their user', async () => {
    const used = `${gpuId('h2', 0)}, NVIDIA H200, 143771, 32362, 100`;
    writeGpus(`${directory}/h2`, [used, idleGpu('h2', 1)], [`${gpuId('h2', 0)}, 1, 32000`]);
    await waitUntil(
      'dshd to see that the GPU is in use',
      async () => !(await listFree('h1')).includes('h2:0'),
    );
    await waitUntil('dshd to see the user', async () =>
      /h2\/gpu0 +used +140GiB +31.6GiB +109GiB +100% +root +- +H200/.test(
        (await sh('dshctl status')).stdout,
      ),
    );
    expect((await sh('dsh -H h2 --gpus 1 sh -c "echo $CUDA_VISIBLE_DEVICES"')).status).toBe(0);
  });

  test.each([
    ['dsh --gpu-mem 200G true', '200GiB of GPU memory: more than any node has'],
    ['dsh --gpus 9 true', '9 GPUs: more than any node has'],
    ['dsh --gpus 1 --min-gpu-mem 200G true', '1 GPU of 200GiB: more than any node has'],
  ])('%s is unsatisfiable: %s', async (line, reason) => {
    const { status, stderr } = await sh(line);
    expect(stderr).toContain(reason);
    expect(status).toBe(125);
  });
});
