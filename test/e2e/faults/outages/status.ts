/** Checks what a user sees and can do during an outage. */
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

const POLL = { timeout: 60_000, interval: 300 };
const NOTICES = `dsh: h2: connection lost; reconnecting
dsh: h2: connection restored
`;

/** Imports a module and saves checkpoints only after the file `~/asleep` has appeared. */
const TRAINING_SCRIPT = `import os, time
while not os.path.exists(os.path.expanduser('~/asleep')): time.sleep(0.05)
import decimal, model
os.mkdir('checkpoints')
for epoch in range(3):
    with open(f'checkpoints/{epoch}', 'w') as file: file.write(model.WEIGHTS)
    print('x' * 2 ** 20)
open(os.path.expanduser('~/trained'), 'w').close()
`;

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test('jobs are listed as disconnected, and can be canceled meanwhile', async () => {
    await lab.check(
      `echo 'touch $1.started; until [ -e go ]; do sleep 0.2; done; echo $1; exit $2' >job`,
    );
    await lab.overstateCpus();
    const slurm = 'PATH=~/.local/lib/dsh/bin/slurm:$PATH;';
    const srun = lab.run(`${slurm} srun -w h2 sh job srun 0`);
    const batch = await lab.check(
      `${slurm} sbatch --parsable -w h2 -o out --wrap 'sh job batch 3'`,
    );
    const foreground = lab.run('dsh -H h2 sh job foreground 0');
    const kept = await lab.check('dsh --detach -H h2 sh job kept 0');
    const killed = await lab.check('dsh --detach -H h2 sh job killed 0');
    const build = lab.run(`echo 'a b c: ; @dsh -H h2 sh job $@ 0' | make -f - -j3 a b c`);
    const names = ['foreground', 'srun', 'kept', 'killed', 'batch', 'a', 'b', 'c'];
    for (const name of names) await lab.waitForFile(`${name}.started`);
    const count = (command: string, text: string) => async () =>
      (await lab.run(command)).stdout.split(text).length - 1;
    const countDisconnected = count('dshctl jobs', 'h2 (disconnected for ');

    await lab.host('h2').cut();
    await expect.poll(countDisconnected, POLL).toBe(names.length);
    await lab.check(`file=/tmp/dsh-$UID/dshd.pid; old=$(cat $file); kill $old
      wait_for eval '! grep -qsx $old $file'; wait_for dshctl status`);
    await expect
      .poll(count('dshctl jobs --all --json --timeout 1', 'disconnectedSecondsAgo'), POLL)
      .toBe(names.length);
    // squeue also lists the two jobs of dsh --detach.
    expect(await lab.check(`${slurm} squeue -ho '%T %R'`)).toBe(
      'RUNNING h2(Disconnected)\n'.repeat(4).trim(),
    );
    expect(await lab.check(`${slurm} scontrol show job ${batch}`)).toMatch(/DshDisconnectTime=\d/);
    expect(await lab.run(`dshctl wait --timeout 0.1 ${kept}`)).toMatchObject({ status: 124 });
    expect(await lab.run(`dshctl kill ${killed}; dshctl wait ${killed}`)).toMatchObject({
      status: 143,
    });
    await lab.host('h2').mend();

    await expect.poll(countDisconnected, POLL).toBe(0);
    await lab.check('touch go');
    expect(await foreground).toMatchObject({ status: 0, stdout: 'foreground\n' });
    expect(await build).toMatchObject({ status: 0, stderr: NOTICES });
    expect(await srun).toMatchObject({ status: 0, stdout: 'srun\n' });
    expect(await lab.check(`dshctl logs -f ${kept}`)).toBe(`${NOTICES}kept`);
    await expect
      .poll(count(`${slurm} scontrol show job ${batch}`, 'FAILED Reason=NonZeroExitCode'), POLL)
      .toBe(1);
    expect(lab.readFile('out')).toBe('batch\n');
  });

  test('removing an unreachable node cancels the jobs that wait for it, and no others', async () => {
    const job = `sh -c 'touch $(hostname); until [ -e go ]; do sleep 0.2; done'`;
    const [canceled, kept] = ['h2', 'h3'].map((node) => lab.run(`dsh -H ${node} ${job}; exit`));
    const detached = await lab.check('dsh --detach -H h2 sleep 600');
    await Promise.all([lab.waitForFile('h2'), lab.waitForFile('h3')]);
    await lab.host('h2').cut();
    try {
      await lab.run('dshctl down --force h2; touch go');
      expect(await canceled).toMatchObject({ status: 143 });
      expect(await lab.run(`dshctl wait ${detached}`)).toMatchObject({ status: 143 });
      expect(await kept).toMatchObject({ status: 0 });
    } finally {
      await lab.host('h2').mend();
      await lab.check('dshctl up h2');
    }
  });

  test('a job that was handed over saves checkpoints while the caller sleeps', async () => {
    await lab.check('cat >train.py; echo "WEIGHTS = \'w\'" >model.py', { input: TRAINING_SCRIPT });
    const job = await lab.check(
      'ln -s . link; cd link; dsh -qn --detach=h2 -H h2 python3 train.py',
    );

    await lab.suspend('h1');
    lab.killSshSessions('h2');
    await lab.check('touch ~/asleep; wait_for test -e ~/trained', { host: 'h2' });
    await lab.wake('h1');

    await lab.check('wait_for dsh -H h2 true');
    const printed = await lab.check(
      `dshctl logs -f ${job} | wc -l; dshctl fetch ${job} >/dev/null; cat dsh-results/*/checkpoints/*`,
    );
    expect(printed).toBe('3\nwww');
  });
}
