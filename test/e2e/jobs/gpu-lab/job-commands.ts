/** Checks what users type after their first submission: names, the latest log, and a job's GPUs. */
import { expect, test } from 'vitest';
import type { GpuLab } from '../fixtures/gpu-lab.ts';

const patience = { timeout: 60_000, interval: 300 };

/** Defines the tests. */
export default function defineTests(lab: GpuLab): void {
  const submit = (args: string, host?: string) => lab.check(`dsh -q ${args}`, host);

  test('logs shows the latest job, a named one, and its last lines, also on another node', async () => {
    await submit('--detach --name count seq 1000');
    await submit(`--detach=h2 --name letters printf 'a\\nb\\nc\\n'`);
    await lab.check('dshctl wait count letters');
    expect(await lab.check('dshctl logs')).toBe('a\nb\nc');
    expect(await lab.check('dshctl logs -n 2 count letters')).toBe('999\n1000\nb\nc');
    expect(await lab.check('dshctl logs count | wc -l')).toBe('1000');
    await submit('--detach --after count echo later');
    expect(await lab.check('dshctl logs -f')).toBe('later');
  });

  test('logs -n -f starts near the end of a long log, and transfers only that', async () => {
    const script =
      'seq 2000000; touch ~/printed; until rm ~/more; do sleep 0.1; done 2>&-; echo end';
    await lab.check(`dsh -q --detach=h2 --name long --sh '${script}'`);
    await expect.poll(() => lab.check('dshctl logs -n 1 long'), patience).toBe('2000000');
    const countBytes = async () =>
      Number(await lab.check('cat /sys/class/net/eth0/statistics/rx_bytes'));
    const bytesBefore = await countBytes();
    const output = await lab.check(
      `dshctl logs -f -n 2 long | { read -r first; ssh -n h2 touch more; echo $first; cat; }`,
    );
    expect(output).toBe('1999999\n2000000\nend');
    expect((await countBytes()) - bytesBefore).toBeLessThan(300_000);
  });

  test('an ambiguous name is the newest job for logs and jobs, and is refused by the rest', async () => {
    const older = await submit(`--detach --name twin --sh 'echo older; sleep 600'`);
    const newer = await submit('--detach=h2 --name twin echo newer');
    await lab.check(`dshctl wait ${newer}; dshctl jobs`);
    const notice = `dshctl: 2 jobs are named twin; showing the newest, ${newer}\n`;
    expect(await lab.run('dshctl logs twin')).toMatchObject({ stdout: 'newer\n', stderr: notice });
    expect(await lab.run('dshctl jobs twin')).toMatchObject({ status: 0, stderr: notice });

    const candidates = `2 jobs are named twin: ${older} (running), ${newer} (finished); use an ID\n`;
    for (const command of ['kill', 'rerun', 'wait', 'fetch', 'clean --force']) {
      const result = await lab.run(`dshctl ${command} twin`);
      expect(result, command).toMatchObject({ status: 1, stderr: `dshctl: ${candidates}` });
    }
    expect((await lab.run('dsh --detach --after twin true')).stderr).toBe(
      `dsh: --after: ${candidates}`,
    );
    expect(await lab.check('dshctl jobs')).toMatch(new RegExp(`^${older} .* running `, 'm'));
  });

  test('a name works for a chain, a fetch, a rerun and a job that was submitted on another node', async () => {
    const id = await submit(`--detach=h2 --name fit --sh 'echo 1 >>model'`);
    await submit('--detach=h2 --name score --after fit cp model score');
    expect(await lab.check('dshctl wait score; dshctl rerun fit; dshctl wait fit')).toBe(id);
    const fetched = await lab.check(`cd $(dshctl fetch fit | cut -d' ' -f1); cat model score`);
    expect(fetched).toBe('1\n1\n1');
    expect(await lab.check('dshctl clean fit')).toContain('deleted the snapshot');

    await submit('--detach --name remote echo hello', 'h2');
    expect(await lab.check('dshctl logs -f h2:remote')).toBe('hello');
    await submit('--detach --name fit true', 'h2');
    expect((await lab.run('dshctl rerun h2:fit')).stderr).toMatch(
      /2 jobs are named fit: h2:\d+ .* h2:\d+ /,
    );
  });

  test('every ID that is printed about a job of another node has the name of that node', async () => {
    const array = await submit(
      `--detach=h2 --array 1-2 --sh 'echo out; exit $((DSH_ARRAY_INDEX - 1))'`,
    );
    const blocker = `h2:${await submit('--detach sleep 600', 'h2')}`;
    const blocked = `h2:${await submit(`--detach --after ${blocker} true`, 'h2')}`;
    const print = async (command: string) => (await lab.run(`dshctl ${command} 2>&1`)).stdout;
    expect(await print(`wait ${array}`)).toContain(`${array}_2 failed with status 1`);
    expect(await print(`logs ${array}`)).toBe(`${array}_1: out\n${array}_2: out\n`);
    expect(await print(`kill ${array}`)).toBe(`dshctl: job ${array}: already finished\n`);
    expect(await print(`rerun ${blocker}`)).toBe(`dshctl: job ${blocker}: still running\n`);
    expect(await print(`jobs ${array}`)).toMatch(
      new RegExp(`\\S +${array}_1 [^]*array ${array} [^]*log of ${array}_2:`),
    );
    expect(await print(`jobs ${blocker}`)).toContain(`job ${blocker} placed on`);
    expect(await print('jobs --all')).toMatch(
      new RegExp(`h2 +${blocked} .*waiting for job ${blocker}\\)`),
    );
    await lab.check(`dshctl kill ${blocked} ${blocker}`);
  });

  test('each job shows how busy its GPU is, and each GPU its job', async () => {
    await lab.setGpus('h2', { busyPercent: 83 }, { busyPercent: 41 });
    const busy = await submit('--detach -H h2 --gpus 1 --name busy sleep 600');
    const idle = await submit('--detach=h2 --gpus 1 --name idle sleep 600');
    await expect
      .poll(() => lab.check('dshctl status'), patience)
      .toMatch(
        new RegExp(
          `^h2/gpu0 +allocated .* anna +${busy} .*\nh2/gpu1 +allocated .* anna +${idle} `,
          'm',
        ),
      );
    for (const list of ['dshctl jobs', 'dshctl jobs --all']) {
      expect(await lab.check(list)).toMatch(/ 83% .* busy\n.* 41% .* idle$/);
    }
    expect((await lab.check('dshctl jobs busy')).match(/^h2\/gpu.*/gm)).toEqual([
      expect.stringMatching(new RegExp(`^h2/gpu0 +allocated +140GiB +0B +83% +${busy} +H200$`)),
    ]);
    expect(await lab.check('dshctl jobs idle')).toMatch(
      new RegExp(`^h2/gpu1 .* 41% +${idle} +H200$`, 'm'),
    );
  });
}
