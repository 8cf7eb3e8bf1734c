/** Commands that need GPUs, on hosts with a scripted nvidia-smi. */
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { gpuId, idleGpu, writeGpus, writeIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const counts: Readonly<Record<string, number>> = { h1: 1, h2: 2, h3: 4 };

describe('dsh --gpus', { tags: ['root', 'iproute2', 'openssh-server', 'openssh-client'] }, () => {
  const directory = createTemporaryFolder();
  let lab: Lab;

  beforeAll(async () => {
    writeIdleGpus(directory, counts);
    lab = await startNetnsLab({
      hosts: Object.keys(counts),
      daemonPrograms: (host) => `${directory}/${host}`,
    });
    await waitUntil('h1 to know all GPUs', async () => (await listFree('h1')).length === 7);
  });
  afterAll(() => lab.close());

  function sh(text: string, from = 'h1'): Promise<CommandResult> {
    return lab.runFrom(from, ['sh', '-c', text], { directory, deadlineMs: 120_000 });
  }

  /** The ids of free GPUs by node and index. */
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
    'gives the command its GPUs on %s, whichever that is',
    async (host) => {
      const { stdout, stderr } = await sh(
        `CUDA_VISIBLE_DEVICES=7 dsh -v -H ${host} --gpus 1 sh -c 'echo $CUDA_DEVICE_ORDER $CUDA_VISIBLE_DEVICES'`,
      );
      // A daemon that has just started offers nothing for 3 s.
      expect(stderr).toMatch(new RegExp(`(^|\n)dsh: ${host}\n$`));
      expect(stdout).toBe('PCI_BUS_ID 0\n');
    },
  );

  test('uses files here that have another device number than their directory', async () => {
    const layers = 'lowerdir=low,upperdir=top/up,workdir=top/work';
    const { status, stdout, stderr } = await sh(`mkdir low top; echo 'echo ran' >low/script
      mount --make-rprivate /; mount -t tmpfs none top; mkdir top/up top/work top/all
      mount -t overlay -o ${layers} none top/all; cd top/all; stat -c %d . script | uniq | wc -l
      dsh -H h1 --gpus 1 --detach true script; dsh -q -H h1 --gpus 1 sh script`);
    expect({ status, stdout }, stderr).toEqual({ status: 0, stdout: '2\nh1:d1\nran\n' });
  });

  test('gives each GPU to one job at a time', async () => {
    const job = `dsh --gpus $((1 + $1 % 4)) sh -c '
      for gpu in $(echo $CUDA_VISIBLE_DEVICES | tr , " "); do
        mkdir held/$(hostname)-$gpu || echo twice >>twice
      done
      sleep 0.2
      for gpu in $(echo $CUDA_VISIBLE_DEVICES | tr , " "); do rmdir held/$(hostname)-$gpu; done
      echo done >>done'`;
    const { stderr } = await sh(`mkdir held; touch twice done
      seq 40 | xargs -P40 -n1 sh -c '${job.replaceAll("'", `'"'"'`)}' sh`);
    expect(stderr.replaceAll(/dsh: (waiting for|h\d, GPU).*\n/g, '')).toBe('');
    expect(readFileSync(`${directory}/twice`, 'utf8')).toBe('');
    expect(readFileSync(`${directory}/done`, 'utf8')).toBe('done\n'.repeat(40));
  });

  test('a GPU stays taken while its job runs, though all daemons restart', async () => {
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
    expect(late.stderr).toMatch(/gave up after [5-9][.0-9]*s: no node had 1 GPU free/);
    await sh('touch stop');
    expect((await running).status).toBe(0);
    await waitUntil('the GPUs to be free', async () => (await listFree('h1')).length === 7);
  });

  test('says why it waits, and who is next', async () => {
    const first = sh(
      'dsh -H h1 --gpus 1 sh -c "touch begun; while [ ! -e over ]; do sleep 0.1; done"',
    );
    await waitUntil('the job to run', async () => (await sh('test -e begun')).status === 0);
    const second = sh('dsh -H h1 --gpus 1 true 2>said; cat said');
    await waitUntil('the second to wait', async () =>
      / waiting +1 .* true\n/.test((await sh('dshctl jobs')).stdout),
    );
    const explain = `dshctl jobs $(dshctl jobs | awk '/ waiting / { print $1 }')`;
    await waitUntil('the reason', async () =>
      /waits for 1 GPU: 0 of 1 free at h1\nh1:0 has been taken by root for [\d.]+m?s\n/.test(
        (await sh(explain)).stdout,
      ),
    );
    const killed = await sh('dsh -H h1 --gpus 1 true & sleep 0.5; kill $!; wait $!; echo $?');
    expect(killed.stdout).toBe('143\n');
    await waitUntil('a word of it', async () => (await sh('test -s said')).status === 0);
    await sh('touch over');
    expect((await first).status).toBe(0);
    expect((await second).stdout).toMatch(
      /^dsh: waiting for 1 GPU.*\n(dsh: waiting for .*\n)*dsh: h1, GPU 0, after [\d.]+s\n$/,
    );
    expect((await sh('dshctl jobs')).stdout).toBe('');
  });

  test('gives parts of one GPU side by side, and counts what a job takes only once', async () => {
    const script =
      'echo $$ >>parts; until [ -e parted ]; do sleep 0.1; done; echo $NVIDIA_VISIBLE_DEVICES';
    const parts = [1, 2].map(() => sh(`dsh -H h1 --gpu-mem 60G sh -c '${script}'`));
    await waitUntil('both to run', async () => (await sh('wc -l <parts')).stdout === '2\n');
    const [id, pid] = [gpuId('h1', 0), (await sh('head -n 1 parts')).stdout.trim()];
    writeGpus(
      `${directory}/h1`,
      [`${id}, NVIDIA H200, 143771, 51200, 0`],
      [`${id}, ${pid}, 51200`],
    );
    await waitUntil('dshd to see it', async () =>
      /h1:0 +shared +140GiB +50GiB +20.4GiB +0% +root/.test((await sh('dshctl status')).stdout),
    );
    for (const more of ['--gpus 1', '--gpu-mem 21G']) {
      expect((await sh(`dsh -H h1 --wait=0.5 ${more} true`)).status).toBe(125);
    }
    expect((await sh('dsh -H h1 --gpu-mem 20G touch parted')).status).toBe(0);
    for (const part of parts) expect(await part).toMatchObject({ status: 0, stdout: `${id}\n` });
  });

  test('leaves GPUs alone that other programs use, and says who does', async () => {
    const used = `${gpuId('h2', 0)}, NVIDIA H200, 143771, 32362, 100`;
    writeGpus(`${directory}/h2`, [used, idleGpu('h2', 1)], [`${gpuId('h2', 0)}, 1, 32000`]);
    await waitUntil('dshd to see it', async () => !(await listFree('h1')).includes('h2:0'));
    await waitUntil('dshd to see the user', async () =>
      /h2:0 +used +140GiB +31.6GiB +109GiB +100% +root +H200/.test(
        (await sh('dshctl status')).stdout,
      ),
    );
    expect((await sh('dsh -H h2 --gpus 1 sh -c "echo $CUDA_VISIBLE_DEVICES"')).status).toBe(0);
  });

  test.each([
    ['dsh --gpu-mem 200G true', '200GiB of a GPU: more than any node has'],
    ['dsh --gpus 9 true', '9 GPUs: more than any node has'],
    ['dsh --gpus 1 --min-gpu-mem 200G true', '1 GPU of 200GiB: more than any node has'],
  ])('%s: %s', async (line, reason) => {
    const { status, stderr } = await sh(line);
    expect(stderr).toContain(reason);
    expect(status).toBe(125);
  });
});
