/** Checks what dshctl tells a user who follows a sweep. These tests share the lab of `detached.test.ts`. */
import { expect, test } from 'vitest';
import type { CommandResult } from '../../../../tools/lab/run-command.ts';

/** Defines the tests. */
export function defineSweepTests(
  sh: (text: string, from?: string) => Promise<CommandResult>,
  detach: (options: string, script: string, from?: string) => Promise<string>,
  directory: string,
): void {
  test('runs each task of an --array once, and no more at a time than its limit', async () => {
    const script = 'echo $DSH_JOB_ID $DSH_ARRAY_INDEX; until [ -e array ]; do sleep 0.1; done';
    const job = await detach('--array 1-5%2 --name scan', script);
    await expect
      .poll(() => sh(`dshctl jobs | awk '/ scan/ { print $1, $3 }'`), { timeout: 60_000 })
      .toMatchObject({ stdout: `${job}_1 running\n${job}_2 running\n${job}_[3-5%2] pending\n` });
    expect(await sh(`touch array; dshctl logs -f ${job}`)).toMatchObject({
      status: 0,
      stdout: [1, 2, 3, 4, 5]
        .map((index) => `${job}_${index}: ${job}_${index} ${index}\n`)
        .join(''),
    });
  });

  test('fails a job whose directory is gone, without a retry', async () => {
    const first = await detach('', 'until [ -e renamed ]; do sleep 0.1; done');
    const { status, stderr } =
      await sh(`mkdir gone; job=$(cd gone; dsh --detach --after ${first} true)
      mv gone renamed; dshctl wait $job`);
    expect(stderr).toMatch(/^dshctl: \d+ never started: cannot enter \S+gone: No such file.*\n$/);
    expect(status).toBe(127);
  });

  test.for(['h1', 'h2'])(
    'follows an array of %s, and reruns only its failed task',
    async (from) => {
      const script = `seq 11; printf "end $DSH_ARRAY_INDEX"; case $DSH_ARRAY_INDEX in 2) test -e ${from}.go;; 3) until [ -e ${from}.go ]; do sleep 0.1; done; esac`;
      const job = await detach('--array 1-4%1 --name fit', script, from);
      const id = job.replace('h2:', '');
      const counts = '1 succeeded, 1 running, 1 pending, 1 failed';
      const waiting = sh(
        `TERM=xterm script -qfec 'stty cols 99; dshctl wait ${job}' ${from}.screen`,
      );
      await sh(`until grep -qs 'array ${job}: ${counts}' ${from}.screen; do sleep 0.1; done`);
      expect((await sh('dshctl jobs', from)).stderr).toBe(
        `dshctl: array ${id} of root: ${counts}\n`,
      );
      expect((await sh(`dshctl jobs ${job}; touch ${from}.go`)).stdout).toContain(
        `${counts}\ncommand: sh -c ${script}\ndirectory: ${directory}\nend of the log of ${job}_2:\n  3\n`,
      );
      expect((await waiting).status).toBe(1);
      expect(
        await sh(`dshctl rerun --failed ${job}; dshctl wait ${job}; dshctl rerun --failed ${job}`),
      ).toMatchObject({
        status: 0,
        stdout: `${job}_2\n`,
        stderr: `dshctl: array ${job}: 4 succeeded, 0 running, 0 pending, 0 failed\ndshctl: job ${job}: no task has failed\n`,
      });
      const logs = await sh(`{ dshctl logs ${job}_1 ${job}_3; dshctl logs ${job}_4; } | grep end`);
      expect(logs.stdout).toBe(`${job}_1: end 1\n${job}_3: end 3\nend 4\n`);
    },
  );

  test('on a terminal, explains an empty job list and names the web page', async () => {
    const { stdout } = await sh(`script -qec 'dshctl jobs -u nobody; dshctl status' /dev/null`);
    expect(stdout).toMatch(/no running or pending jobs[^]*web page: http:\/\/localhost:\d+/);
  });
}
