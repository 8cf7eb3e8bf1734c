/** Checks that a node accounts for the CPUs and memory of its jobs, whoever can still be reached. */
import { expect, onTestFinished, test } from 'vitest';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';
import { readArguments, signalProcess } from '../../../../tools/lab/process-table.ts';
import type { OutageLab, RunOptions } from '../../../fixtures/outage-lab.ts';

const ORIGIN = 'for 1 job from another cluster or an unreachable caller';
const POLL = { timeout: 60_000, interval: 200 };

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  test("two users' clusters never share dedicated CPUs", async () => {
    const ben = await startSecondCluster(lab);
    const { cpus } = await readStatus(lab, 'h2');
    // On h1, the client runs the command itself.
    for (const node of ['h1', 'h2']) {
      const job = await lab.check(
        `dsh --detach --wait --cpus ${cpus} --mem 64M -H ${node} sleep 600`,
      );
      const holder = new RegExp(`anna holds ${cpus} CPUs? and 64MiB on ${node} ${ORIGIN}`);
      await expect.poll(() => lab.check('dshctl status', ben), POLL).toMatch(holder);
      expect((await lab.run('dshctl jobs --all', ben)).stderr).toMatch(holder);
      const refused = await lab.run(`dsh --wait=0.3 --cpus 1 -H ${node} true`, ben);
      expect(refused).toMatchObject({ status: 125, stderr: expect.stringMatching(holder) });
      expect(await readStatus(lab, node)).toMatchObject({ jobs: 1 });
      await lab.check(`dshctl kill ${job}`);

      // mkdir fails if two of these jobs overlap.
      const sweep = `seq 4 | xargs -P4 -n1 dsh -qn --node-dir /dev/shm --wait --cpus ${cpus} -H ${node} \\
        sh -c 'mkdir /dev/shm/busy && sleep 0.1 && rmdir /dev/shm/busy'`;
      await Promise.all([lab.check(sweep), lab.check(sweep, ben)]);
    }
  });

  test("two users' clusters never share reserved memory", async (context) => {
    const { freeBytes, totalBytes } = await readStatus(lab, 'h2');
    context.skip(freeBytes < 0.6 * totalBytes, 'less than 60% of the memory is free');
    const ben = await startSecondCluster(lab);
    const dsh = `dsh -H h2 --mem ${Math.round((0.52 * totalBytes) / 2 ** 20)}M`;
    const job = await lab.check(`${dsh} --detach sh -c 'echo >started; sleep 600'`);
    await lab.waitForFile('started');
    expect(await lab.run(`${dsh} --wait=0 true`, ben)).toMatchObject({ status: 125 });
    const queued = lab.run(`${dsh} --wait test -e killed`, ben);
    await expect.poll(() => lab.check('dshctl jobs', ben), POLL).toContain('pending');
    await lab.check(`touch killed; dshctl kill ${job}`);
    expect(await queued).toMatchObject({ status: 0 });
  });

  test('a job keeps its CPUs while its caller is away and its daemons restart', async () => {
    const h3 = { host: 'h3' };
    const { cpus } = await readStatus(lab, 'h2');
    const job = await lab.check(`dsh --detach --wait --cpus ${cpus} -H h2 --node-dir /dev/shm \\
      sh -c 'echo >started; until [ -e /dev/shm/finish ]; do sleep 0.2; done'`);
    await lab.waitForFile('started');
    await lab.check(
      `dsh --detach --wait --cpus 1 -H h2 --node-dir /dev/shm touch /dev/shm/second`,
      h3,
    );

    await lab.host('h1').cut();
    const readForeignJobs = async () => (await readStatus(lab, 'h2', h3)).foreignJobs;
    await expect.poll(readForeignJobs, POLL).toMatchObject([{ user: 'anna', jobs: 1, cpus }]);
    for (const host of ['h1', 'h2']) killDaemon(lab, host);
    await lab.host('h1').mend();
    await lab.check('dshctl up h2 h3');

    await expect
      .poll(() => lab.check('dshctl jobs'), POLL)
      .toMatch(new RegExp(`${job} .* h2 +${cpus} `));
    await expect.poll(readForeignJobs, POLL).toBeUndefined();
    expect(await lab.run('dsh --wait=4 --cpus 1 -H h2 true', h3)).toMatchObject({ status: 125 });
    expect(await readStatus(lab, 'h2', h3)).toMatchObject({ jobs: 1 });
    await lab.check('[ ! -e /dev/shm/second ]; touch /dev/shm/finish', { host: 'h2' });
    await lab.check(`dshctl wait ${job}`);
    await lab.check('wait_for rm /dev/shm/second; rm /dev/shm/finish', { host: 'h2' });
  });
}

/** Starts ben's cluster for the current test, and returns the options that run a script as ben. */
async function startSecondCluster(lab: OutageLab): Promise<RunOptions> {
  const ben = { user: 'ben' } as const;
  await lab.startCluster('ben');
  onTestFinished(async () => void (await lab.check('dshctl down', ben)));
  return ben;
}

async function readStatus(lab: OutageLab, node: string, options?: RunOptions): Promise<NodeStatus> {
  const { nodes } = JSON.parse(await lab.check('dshctl status --json', options));
  return (nodes as NodeStatus[]).find(({ name }) => name === node)!;
}

function killDaemon(lab: OutageLab, host: string): void {
  for (const each of lab.host(host).processes()) {
    if (readArguments(each.pid).join(' ').startsWith('dshd ')) signalProcess(each, 'SIGKILL');
  }
}
