/** A detached training from the laptop of an ordinary user. The machine with the GPU shares nothing with it. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { writeIdleGpus } from '../../fixtures/scripted-gpus.ts';

const train = `epoch=$(cat $1.checkpoint 2>/dev/null || echo 0)
echo "from epoch $epoch on $(hostname), GPU $CUDA_VISIBLE_DEVICES"
echo 1 >$1.checkpoint
until [ -e $1.enough ]; do sleep 0.1; done
echo trained >$1.model`;

describe('from a laptop', {
  tags: ['full-suite', 'namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  let fresh: FreshHosts;
  const sh = (line: string): Promise<CommandResult> => fresh.run('h1', line, { user: 'anna' });
  const awaitStart = (name: string): Promise<unknown> =>
    sh(`until [ -s ${name}.checkpoint ]; do sleep 0.1; done`);

  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2']);
    writeIdleGpus(fresh.shared, { h2: 1 });
    await fresh.run('h2', `cp ${fresh.shared}/h2/* /usr/bin`);
    await fresh.addNodeJs();
    await fresh.install('h1', 'anna');
    await sh(`dshctl up h2; cat >train <<'END'\n${train}\nEND`);
  });
  afterAll(() => fresh.close());

  test('jobs run and wait after the logout, and their results are here', async () => {
    const login =
      'export XDG_RUNTIME_DIR=$(mktemp -d); for name in a b; do ~/.local/bin/dsh --detach --gpus 1 sh train $name; done; rm -r $XDG_RUNTIME_DIR';
    const { stdout } = await sh(`ssh -tt h1 '${login}'`);
    expect(stdout).toContain(
      'h1:d2\r\ndsh: you may log out, but the job is lost if h1 is switched off or goes to sleep',
    );
    await awaitStart('a');
    const back = await sh(
      'touch a.enough b.enough; dshctl logs -f d1 d2 >/dev/null && cat a.model b.model',
    );
    expect(back.stdout).toBe('trained\ntrained\n');
  });

  test('after a sleep, a job is lost, one with --retry resumes from its checkpoint, and one that waited runs', async () => {
    const start = async (options: string, name: string): Promise<string> =>
      (await sh(`dsh -q --detach ${options} --gpu-mem 60G sh train ${name}`)).stdout;
    const [lost, retried] = [await start('', 'c'), await start('--retry 3', 'd')];
    await Promise.all(['c', 'd'].map(awaitStart));
    const waiting = await start('', 'e');
    // Each host has processes of its own.
    await fresh.run('h1', 'kill -STOP $(pgrep -u anna)');
    await fresh.lab.host('h1').cut();
    await fresh.run('h2', `while pgrep -f '^sh train'; do sleep 0.5; done`);
    await fresh.lab.host('h1').mend();
    await fresh.run('h1', 'kill -CONT $(pgrep -u anna)');
    await sh('touch c.enough d.enough e.enough');
    expect((await sh(`dshctl logs -f ${lost}`)).status).toBe(123);
    expect((await sh(`dshctl logs -f ${retried}`)).stdout).toMatch(
      /^from epoch 0 on h2, GPU 0\n[^]*\nfrom epoch 1 on h2/,
    );
    const late = await sh(`dshctl logs -f ${waiting}`);
    expect(late.status, late.stdout).toBe(0);
    expect((await sh('dshctl logs -f $(dshctl rerun --failed)')).stdout).toContain(
      'from epoch 1 on h2, GPU 0\n',
    );
    expect((await sh('cat [cde].model')).stdout).toBe('trained\n'.repeat(3));
  });

  test('a node without the files cannot keep the job', async () => {
    const { status, stderr } = await sh('dsh --detach=h2 true');
    expect(stderr).toContain('h2: it does not share your directory, so it cannot keep the job');
    expect(status).toBe(125);
  });

  test('nor can a command there start one', async () => {
    expect((await sh('dsh -H h2 dsh --detach true')).stderr).toContain('files of another machine');
  });

  test('a batch job runs there, and submits the next one from there', async () => {
    const inner =
      'srun -n2 printenv CUDA_VISIBLE_DEVICES; sbatch -QW -o next --gres=gpumem:8G --wrap hostname; squeue -ho %N';
    const { stdout, stderr } =
      await sh(`dshctl shims slurm --dir ~/slurm >/dev/null; PATH=~/slurm:$PATH
      sbatch -QW -n2 --gres=gpumem:8G -o first --wrap '${inner}'; cat first next`);
    expect({ stdout, stderr }).toEqual({ stdout: '0\n0\nh2\nh2\n', stderr: '' });
  });
});
