/** Checks that one submitter or job cannot harm the user's other jobs. */
import { expect, test } from 'vitest';
import type { ServiceLab } from '../fixtures/service-lab.ts';

/** Defines the tests. */
export default function defineTests(lab: ServiceLab): void {
  const probe = `sh -c 'nice; ulimit -Hn; ulimit -Hf; ionice; chrt -p $$ | cut -d: -f2; grep NoNewPrivs /proc/self/status'`;

  test.for([
    'nice -n 15',
    'prlimit --nofile=200 --fsize=50000000',
    'chrt --idle 0 ionice -c3',
    'setpriv --no-new-privs',
  ])("the first submitter's %s does not reach the next job", async (wrapper) => {
    await lab.check(`${wrapper} dsh --detach -H h1 --sh 'until [ -e stop ]; do sleep 0.1; done'`);
    expect(await lab.check(`dshctl logs -f $(detach -H h1 ${probe})`)).toBe(await lab.check(probe));
    await lab.check('touch stop; dshctl wait 1');
  });

  test.for([
    ['--timeout 3', 'kill -CONT $(cat parent)'],
    [
      '--timeout 1h',
      `dshctl kill -s KILL $(dshctl jobs | grep -oE '^f[0-9]+'); kill -CONT $(cat parent)`,
    ],
  ])('jobs survive the end of the dsh %s that has started the service', async ([option, end]) => {
    // The supervisor is stopped, so that it cannot time out before the submission.
    await lab.check(`dsh -H h1 ${option} sh -c 'echo $PPID >parent; kill -STOP $PPID; dsh --detach true >id; sleep 600' &
      wait_for test -s id; job=$(detach -H h1 --sh 'until [ -e stop ]; do sleep 0.1; done')
      ${end}; wait; touch stop; dshctl wait $job`);
  });

  test("a local job's children die with its client, but its daemons outlive a normal exit", async () => {
    await lab.check(`detach -H h1 --sh 'ps -o ppid= $(ps -o ppid= $PPID) >client; flock lock sh -c "touch up; sleep 600"; :'
      wait_for test -e up; dshctl wait $(detach -H h1 --sh 'setsid flock lock touch survived &')
      kill -KILL $(cat client)`);
    await lab.waitForFile('survived');
  });

  test('a submitter with too few descriptors does not start a service', async () => {
    expect(await lab.run('prlimit --nofile=24 dsh --detach true')).toMatchObject({
      status: 125,
      stderr: expect.stringMatching(/^dsh: .*ulimit -n.*\n$/),
    });
    await lab.check('dshctl wait $(detach true)');
  });

  test('the empty ID of a failed submission is not accepted as a dependency', async () => {
    expect(await lab.run('detach --after "" true')).toMatchObject({ status: 125, stdout: '' });
  });

  test("a node can neither forge reports nor read environments on a job's channel", async () => {
    const report = {
      task: 1,
      supervisorPid: 1,
      clientPid: 1,
      node: '',
      pid: 1,
      isDisconnected: 0,
      isLogIncomplete: 0,
    };
    const requests = [
      { op: 'report', ...report },
      { op: 'submit' },
      { op: 'list', limit: -1 },
      { op: 'list' },
      { op: 'describe' },
    ];
    const input = requests
      .map((request) => `${JSON.stringify({ key: 'k', ...request })}\n`)
      .join('');
    const send =
      'c = net.connect(process.argv[1]); c.pipe(process.stdout); c.write(process.argv[2] + os.EOL)';
    const output = await lab.check(
      `cat >requests; TOKEN=hunter2 submit --hold --wrap true
      dshctl logs -f $(submit -w h2 --wrap 'while read line; do node -e "${send}" $(dirname $0)/socket $line; done <requests')`,
      { input },
    );
    expect(output.match(/(?<=^k )\d+/gm)).toEqual(['125', '125', '125', '0', '0']);
    expect(output).not.toContain('hunter2');
  });

  test('a job with an invalid DSH_SOCKET does not crash the service', async () => {
    expect(await lab.run('DSH_SOCKET=99999 detach --wait true')).toMatchObject({
      status: 125,
      stderr: expect.stringContaining('dshd is not running'),
    });
  });

  test('a damaged database is reported, and its replacement does not reuse the old logs', async () => {
    await lab.check('dshctl wait $(detach -H h1 echo old)');
    await lab.kill('service');
    expect(await lab.run('seq 9999 | tee $store/jobs.db* >/dev/null; detach true')).toMatchObject({
      status: 125,
      stderr: expect.stringMatching(/^dsh: .*cannot open \S+jobs.db.*\n$/),
    });
    const replace = 'rm -f $store/{jobs.db*,service.log}; dshctl logs -f $(detach -H h1 echo new)';
    expect(await lab.check(replace)).toBe('new');
    // This time, the service has the deleted database open.
    expect(await lab.check(replace)).toBe('new');
  });
}
