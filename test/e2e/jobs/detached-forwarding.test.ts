/**
 * Tests detached GPU jobs that an ordinary user submits from a laptop. The GPU node shares no
 * filesystem with the laptop.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { installIdleGpus } from '../../fixtures/scripted-gpus.ts';

const train = `epoch=$(cat $1.checkpoint 2>/dev/null || echo 0)
echo "from epoch $epoch on $(hostname), GPU $CUDA_VISIBLE_DEVICES"
echo 1 >$1.checkpoint
until [ -e $1.enough ]; do sleep 0.1; done
echo trained >$1.model`;

describe('detached jobs without a shared filesystem', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  let fresh: FreshHosts;
  const sh = (line: string): Promise<CommandResult> => fresh.run('h1', line, { user: 'anna' });
  const waitForStart = async (pattern: string): Promise<void> => {
    const { status } = await sh(`until grep -qs . ${pattern}.checkpoint; do sleep 0.1; done`);
    expect(status, `the start of job ${pattern}`).toBe(0);
  };

  beforeAll(async () => {
    fresh = await startFreshHosts(['h1', 'h2']);
    await installIdleGpus(fresh, { h2: 1 });
    await fresh.addNodeJs();
    await fresh.install('h1', 'anna');
    await sh(`dshctl up h2; cat >train <<'END'\n${train}\nEND`);
  });
  afterAll(() => fresh.close());

  test('keep running or pending after logout, and write their results to the local node', async () => {
    const login =
      'export XDG_RUNTIME_DIR=$(mktemp -d); for name in a b; do ~/.local/bin/dsh --detach --gpus 1 sh train $name; done; rm -r $XDG_RUNTIME_DIR';
    const { stdout } = await sh(`ssh -tt h1 '${login}'`);
    expect(stdout).toContain(
      '\n2\r\ndsh: the job reads your live files, so edits affect it, and it pauses while h1 sleeps; --detach=NODE hands NODE a snapshot instead',
    );
    // If the logout interrupts the first job's start, the second runs before that is retried.
    await waitForStart('[ab]');
    const result = await sh(
      'touch a.enough b.enough; dshctl logs -f 1 2 >/dev/null && cat a.model b.model',
    );
    expect(result.stdout).toBe('trained\ntrained\n');
  });

  test('after the laptop sleeps for longer than the lease, a running job is lost, a --retry job resumes from its checkpoint, and a pending job runs', async () => {
    const start = async (options: string, name: string): Promise<string> =>
      (await sh(`dsh -q --detach ${options} --gpu-mem 60G sh train ${name}`)).stdout;
    const [lost, retried] = [
      await start('--lease 5', 'c'),
      await start('--lease 5 --retry 3', 'd'),
    ];
    await Promise.all(['c', 'd'].map(waitForStart));
    const pending = await start('', 'e');
    // Simulates sleep. pgrep sees only h1's processes, because each host has its own PID namespace.
    await fresh.run('h1', 'kill -STOP $(pgrep -u anna)');
    await fresh.lab.host('h1').disconnect();
    await fresh.run('h2', `while pgrep -f '^sh train'; do sleep 0.5; done`);
    await fresh.lab.host('h1').reconnect();
    await fresh.run('h1', 'kill -CONT $(pgrep -u anna)');
    await sh('touch c.enough d.enough e.enough');
    expect((await sh(`dshctl logs -f ${lost}`)).status).toBe(123);
    expect((await sh(`dshctl logs -f ${retried}`)).stdout).toMatch(
      /^from epoch 0 on h2, GPU 0\n[^]*\nfrom epoch 1 on h2/,
    );
    const late = await sh(`dshctl logs -f ${pending}`);
    expect(late.status, late.stdout).toBe(0);
    expect((await sh('dshctl logs -f $(dshctl rerun --failed)')).stdout).toContain(
      'from epoch 1 on h2, GPU 0\n',
    );
    expect((await sh('cat [cde].model')).stdout).toBe('trained\n'.repeat(3));
  });

  test('cannot be submitted by a remote command that uses forwarded files', async () => {
    expect((await sh('dsh -H h2 dsh --detach true')).stderr).toContain(
      'forwarded from another node',
    );
  });

  test('include batch jobs, which can submit further jobs from the remote node', async () => {
    const inner =
      'srun -n2 printenv CUDA_VISIBLE_DEVICES; sbatch -QW -o next --gres=gpumem:8G --wrap hostname; squeue -ho %N';
    const { stdout, stderr } = await sh(`PATH=~/.local/lib/dsh/bin/slurm:$PATH
      sbatch -QW -n2 --gres=gpumem:8G -o first --wrap '${inner}'; cat first next`);
    expect({ stdout, stderr }).toEqual({ stdout: '0\n0\nh2\nh2\n', stderr: '' });
  });

  // On overlayfs, a file's device number can differ from its directory's, like a mount point's.
  test("remove a batch job's TMPDIR from overlayfs", async () => {
    const job = 'stat -fc %T $TMPDIR; mkdir $TMPDIR/a; touch $TMPDIR/a/b; echo $TMPDIR >used';
    const { stdout, stderr } = await sh(`PATH=~/.local/lib/dsh/bin/slurm:$PATH
      srun -Q -w h1 sh -c '${job}'
      ls -d $(cat used)`);
    expect(stdout).toBe('overlayfs\n');
    expect(stderr).toContain('No such file or directory');
  });
});
