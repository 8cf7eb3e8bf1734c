/**
 * Tests `dsh --detach` and the dshctl commands for detached jobs, on hosts with a shared
 * filesystem.
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { type NetnsLab, startNetnsLab } from '../../../tools/lab/netns.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { writeIdleGpus } from '../../fixtures/scripted-gpus.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { defineSweepTests } from './detached/sweeps.ts';

const STORE = '/var/tmp/dsh-0/jobs';

describe('dsh --detach', { tags: ['root', 'iproute2', 'openssh-server', 'openssh-client'] }, () => {
  const directory = createTemporaryDirectory();
  let lab: NetnsLab;

  beforeAll(async () => {
    writeIdleGpus(directory, { h1: 0, h2: 1, h3: 0 });
    lab = await startNetnsLab({
      hosts: 3,
      attributes: () => 'cpus=16',
      extraPathDirectory: (host) => `${directory}/${host}`,
    });
  });
  afterAll(() => lab.close());

  const sh = (text: string, from = 'h1'): Promise<CommandResult> =>
    lab.runFrom(from, ['sh', '-c', text], { directory, timeoutMs: 200_000 });

  /** Submits a job, and returns its ID for use on h1. */
  async function detach(options: string, script: string, from = 'h1'): Promise<string> {
    const { status, stdout, stderr } = await sh(
      `dsh -q --detach ${options} sh -c '${script}'`,
      from,
    );
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toMatch(/^\d+\n$/);
    return from === 'h1' ? stdout.trim() : `${from}:${stdout.trim()}`;
  }

  test.each(['h1', 'h2'])(
    'returns immediately, and every node can follow the output of a job on %s',
    async (node) => {
      const job = await detach(
        `-H ${node}`,
        'echo begun; until [ -e go ]; do sleep 0.1; done; exit 3',
      );
      const listed = await sh('dshctl jobs');
      expect(listed.stdout).toMatch(
        new RegExp(`^${job} +root +running +- +${node} .* sh -c echo begun;`, 'm'),
      );
      expect(listed.stdout.match(/begun/g)).toHaveLength(1);
      await sh(`until dshctl logs ${job} | grep begun; do sleep 0.1; done`);
      const followed = ['h1', 'h2', 'h3'].map((from) => sh(`dshctl logs -f h1:${job}`, from));
      expect(await sh(`dshctl logs ${job}`)).toMatchObject({ status: 0, stdout: 'begun\n' });
      await sh('touch go');
      for (const each of followed) {
        expect(await each).toMatchObject({ status: 3, stdout: 'begun\n' });
      }
      expect((await sh('dshctl jobs')).stdout).toBe('');
      const history = await sh('dshctl jobs --finished');
      expect(history.stdout).toMatch(new RegExp(` ${job} .* 3 +sh -c echo begun`));
      await sh('rm go');
    },
  );

  test('runs locally without a daemon and without dsh in PATH', async () => {
    const environment = `DSH_SOCKET=/none DSH_AGENT=${directory}/own.sock DSH_AGENT_IDLE=1 PATH=/usr/bin:/bin`;
    const started = await sh(
      `dsh=$(command -v dsh); env -u DSH_EXEC ${environment} $dsh -q --detach true`,
    );
    expect(started).toMatchObject({ status: 0, stderr: '' });
  });

  test('protects a running job from /var/tmp cleanup, and still lists a partly cleaned one', async () => {
    const job = await detach('-H h1', 'echo begun; until [ -e go ]; do sleep 0.1; done');
    // The lock keeps systemd-tmpfiles from cleaning the directory.
    expect((await sh(`flock -n ${STORE} true`)).status).toBe(1);
    await sh(`touch go; dshctl wait ${job}; rm go`);
    expect((await sh(`rm -r ${STORE}/logs/${job} && dshctl logs ${job}`)).status).toBe(0);
    expect((await sh('dshctl jobs --finished')).stdout).toContain(` ${job} `);
  });

  test('lets the local agent exit after a remote job', async () => {
    const agent = `${directory}/idle.sock`;
    const started = await sh(`DSH_AGENT=${agent} DSH_AGENT_IDLE=1 dsh -q --detach -H h2 true`);
    expect(started).toMatchObject({ status: 0, stderr: '' });
    const isRunning = `pgrep -f '[a]gent.cjs --agent ${agent}'`;
    await waitUntil('the agent to exit', async () => (await sh(isRunning)).status !== 0);
  });

  test('cancels a job whose client is stopped', async () => {
    const job = await detach('-H h1', 'exec sleep 600');
    expect(
      (await sh(`dshctl kill -s STOP ${job}; dshctl kill ${job}; dshctl wait ${job}`)).status,
    ).toBe(143);
  });

  test('reports a canceled job as such, even if it exits with status 0', async () => {
    const job = await detach('-H h1', 'trap "exit 0" TERM; sleep 30 & : >trapped; wait');
    const { status, stdout } = await sh(`until [ -e trapped ]; do sleep 0.1; done
      dshctl kill ${job}; dshctl wait --json ${job}`);
    expect({ status, stdout }).toEqual({ status: 1, stdout: expect.stringContaining('"killed"') });
  });

  test("logs a daemon's late output under its own task, although the supervisor has moved on", async () => {
    const job = await detach(
      '-H h1 --array 1-9%3',
      'setsid sh -c "until [ -e late ]; do sleep 0.1; done; echo $DSH_ARRAY_INDEX" &',
    );
    const { stdout } = await sh(`dshctl wait ${job}; touch late
      until [ $(dshctl logs ${job} | wc -l) = 9 ]; do sleep 0.1; done; dshctl logs ${job} | cut -d: -f2 | xargs`);
    expect(stdout).toBe('1 2 3 4 5 6 7 8 9\n');
  });

  test('reports a job that was killed, and an unknown status after its node crashes', async () => {
    const killed = await detach('-H h2', 'sleep 60 & wait');
    expect(await sh(`dshctl kill ${killed}`)).toMatchObject({ status: 0, stderr: '' });
    expect((await sh(`dshctl logs -f ${killed}`)).status).toBe(143);
    const again = await sh(`dshctl kill ${killed}`);
    expect(again).toMatchObject({ status: 1, stderr: `dshctl: job ${killed}: already finished\n` });

    const lost = await detach('-H h3', 'sleep 60', 'h3');
    await lab.host('h3').kill('all');
    await lab.host('h3').start();
    await waitUntil('h1 to know h3', async () => (await sh('dsh -H h3 true')).status === 0);
    const { status, stderr } = await sh(`dshctl logs -f ${lost}`);
    expect(stderr).toContain(`${lost.replace('h3:', '')}: exit status unknown`);
    expect(status).toBe(123);
  });

  test('reserves a GPU exclusively until the job exits', async () => {
    const job = await detach('--gpus 1', 'until [ -e enough ]; do sleep 0.1; done');
    const refused = await sh('dsh --wait=2 --gpus 1 true');
    expect(refused.status).toBe(125);
    await sh('touch enough');
    expect((await sh(`dshctl logs -f ${job}`)).status).toBe(0);
    expect((await sh('dsh --gpus 1 true')).status).toBe(0);
  });

  test('queues a job for a GPU without a foreground client', async () => {
    const queued = '--gpus 1';
    const first = await detach(queued, 'touch first; until [ -e free ]; do sleep 0.1; done');
    await sh('until [ -e first ]; do sleep 0.1; done');
    const [second, third] = [await detach(queued, 'echo 2'), await detach(queued, 'echo 3')];
    await waitUntil('both jobs to be pending', async () => {
      const { stdout } = await sh('dshctl jobs');
      return stdout.match(/ pending /g)?.length === 2;
    });
    // The job service lists a job before the daemon can explain it.
    await waitUntil("the daemon's explanation", async () => {
      const { stdout } = await sh(`dshctl jobs ${third}`);
      return stdout.includes('is waiting for 1 GPU');
    });
    expect((await sh(`dshctl kill ${second}; dshctl logs -f ${second}`)).status).toBe(143);
    await sh('touch free');
    expect((await sh(`dshctl logs -f ${first} ${third}`)).status).toBe(0);
    expect((await sh(`dshctl logs ${third}`)).stdout).toMatch(/^3$/m);
  });

  test('kills the command if its supervisor is killed', async () => {
    const job = await detach('-H h1', 'echo $$ >process; exec sleep 60');
    await sh('until [ -s process ]; do sleep 0.1; done');
    const supervisor = 'ps -o ppid= -p $(ps -o ppid= -p $(cat process))';
    expect((await sh(`kill -9 $(${supervisor}); dshctl logs -f ${job}`)).status).toBe(123);
    const gone = await sh('while kill -0 $(cat process); do sleep 0.1; done; rm process');
    expect(gone.status).toBe(0);
  });

  test('reports that output was lost because the disk was full', async () => {
    const store = `${STORE}-small`;
    const onH3 = (text: string) => sh(`export DSH_JOB_STORE=small; ${text}`, 'h3');
    await onH3(`mkdir ${store}; mount -t tmpfs -o size=32m,mode=700 none ${store}`);
    const submit = (script: string) => onH3(`dshctl wait $(dsh --detach -H h3 sh -c '${script}')`);
    expect((await submit('yes | head -c 40M')).status).toBe(122);
    const { stdout, stderr } = await onH3('dshctl logs 1 | wc -c');
    expect(stderr).toMatch(/^dshctl: 1: the log is incomplete, because the disk was full\n$/);
    expect(Number(stdout)).toBeGreaterThan(2 ** 20);
    // The disk still has room for other jobs, and for their short logs.
    expect((await submit('echo short')).status).toBe(0);
    expect((await submit('yes | head -c 40M; exit 5')).status).toBe(5);
    await onH3(`umount -l ${store}`);
  });

  test('keeps a log from cleaners, until the user deletes it', async () => {
    const { stdout } = await sh(`job=$(dsh --detach seq 3); dshctl wait $job
      find ${STORE}/jobs.db ${STORE}/logs/$job -type f -perm -1000 | wc -l
      dshctl clean >&2; dshctl logs $job | xargs; dshctl clean $job >&2; dshctl logs $job; ls ${STORE}/logs/$job`);
    expect(stdout).toBe('2\n1 2 3\n');
  });

  test('starts a job with --after only when its dependency succeeds, even in a rerun', async () => {
    const inChain = (text: string) => sh(`mkdir -p chain; cd chain; ${text}`);
    const submit = async (args: string) => (await inChain(`dsh --detach ${args}`)).stdout.trim();
    const first = await submit(`--sh 'until [ -e go ]; do sleep 0.1; done; echo 1 >>order'`);
    const second = await submit(`--after ${first} --sh 'echo 2 >>order; test -e repaired'`);
    const third = await submit(`--after ${second} --name report --sh 'echo 3 >>order'`);
    expect((await sh('dshctl jobs')).stdout).toContain(` report (waiting for job ${second})\n`);
    expect(await inChain(`touch go; dshctl wait ${third}`)).toMatchObject({
      status: 125,
      stderr: expect.stringContaining(`${third} never started: `),
    });
    const rerun = await inChain(`touch repaired; dshctl rerun --failed; dshctl wait ${third}`);
    expect(rerun).toMatchObject({ status: 0, stdout: `${second}\n${third}\n` });
    expect((await inChain('cat order')).stdout).toBe('1\n2\n2\n3\n');
  });

  test.each(['h1', 'h2'])('preserves bytes that are not UTF-8 on %s', async (node) => {
    const { stdout, stderr } = await sh(`byte=$(printf '\\377'); mkdir -p d$byte; cd d$byte
      job=$(VALUE=e$byte dsh -q --detach -H ${node} --sh 'echo $1 $VALUE; basename $(pwd -P)' a$byte)
      cd ..; dshctl logs -f $job | cat -v; rmdir d$byte`);
    expect({ stdout, stderr }).toEqual({ stdout: 'aM-^? eM-^?\ndM-^?\n', stderr: '' });
  });

  test.each(['h1', 'h2'])('lists the CPU time and peak memory of a job on %s', async (node) => {
    const program = String.raw`vec(\$_, 100 << 20, 8) = 1; 1 until (times)[0] > 0.1`;
    const job = await detach(`-H ${node}`, `perl -e "${program}"; :`);
    const { stdout } = await sh(`dshctl wait ${job}; dshctl jobs --finished -n 1`);
    expect(stdout).toMatch(/ cpu +maxrss .*\n.* (\d{3}ms|[\d.]+s) +1\d\dMiB +0 +sh -c perl/);
  });

  test('dshctl wait reports on several local and remote jobs without printing their output', async () => {
    const local = await detach('', 'echo hello');
    const failing = await detach('', 'echo hello; exit 7', 'h2');
    const blocked = await detach('', 'until [ -e unblocked ]; do sleep 0.1; done; exit 9', 'h2');
    expect(await sh(`dshctl wait ${local} ${failing}`)).toMatchObject({
      status: 7,
      stdout: '',
      stderr: `dshctl: ${failing} failed with status 7\n`,
    });
    const early = await sh(`dshctl wait --json --timeout 0.1 ${failing} ${blocked} ${local}`);
    expect(early).toMatchObject({ status: 124, stderr: '' });
    expect(JSON.parse(early.stdout)).toEqual({
      jobs: [
        { id: failing, jobState: 'failed', state: 'exited', status: 7 },
        { id: blocked, jobState: 'running', state: 'running', status: null },
        { id: local, jobState: 'succeeded', state: 'exited', status: 0 },
      ],
    });
    expect(await sh(`dshctl wait --timeout 0 ${blocked}`, 'h2')).toMatchObject({
      status: 124,
      stderr: `dshctl: timed out waiting for ${blocked}, which is still running\n`,
    });
    expect((await sh(`dshctl wait ${blocked} 999`)).status).toBe(1);
    expect((await sh(`touch unblocked; dshctl wait ${blocked} ${failing}`)).status).toBe(9);
    const { jobs } = JSON.parse((await sh(`dshctl rerun --json ${local} ${failing}`)).stdout);
    expect(jobs).toEqual([{ id: local }, { id: failing }]);
    expect((await sh(`dshctl wait ${jobs[0].id} ${jobs[1].id}`)).status).toBe(7);
  });

  test('enforces --timeout', async () => {
    const job = await detach('--timeout 0.2', 'sleep 60');
    expect((await sh(`dshctl logs -f ${job}`)).status).toBe(124);
    expect((await sh(`dshctl jobs ${job}`)).stdout).toContain(' timed out ');
  });

  test('keeps a job pending if its agent is killed', async () => {
    const first = await detach('--gpus 1', 'touch held; exec sleep 60', 'h2');
    await sh('until [ -e held ]; do sleep 0.1; done');
    const agent = `${directory}/killed.sock`;
    const { stdout: job } = await sh(
      `export DSH_AGENT=${agent}; dsh true; dsh --detach --gpus 1 echo ran`,
    );
    await sh(`kill -9 $(pgrep -f '[a]gent.cjs --agent ${agent}'); dshctl kill ${first}`);
    expect(await sh(`dshctl logs -f ${job}`)).toMatchObject({ status: 0, stdout: 'ran\n' });
  });

  test('retries a pending job whose start has failed', async () => {
    const result = await sh(`export DSH_JOB_STORE=retry DSH_TEST_RETRY_DELAY=0.5; mkdir absent
      dsh --detach --sh 'until [ -e moved ]; do sleep 0.1; done'
      (cd absent; dsh --detach --after 1 echo ran); mv absent away; ln -s absent absent; touch moved
      until dshctl jobs | grep -q 'will retry: cannot enter'; do sleep 0.1; done
      rm absent; mv away absent; dshctl logs -f 2`);
    expect(result).toMatchObject({ status: 0, stdout: expect.stringMatching(/\nran\n$/) });
  });

  defineSweepTests(sh, detach, directory);

  test('lists the failures of a 200-job sweep with one command, and reruns them with another', async () => {
    const run = `'[ $(($1 % 9)) != 0 ] || [ -e fixed ] || exit 3; echo "$1 $2 $RATE" >>results'`;
    await sh(`mkdir sweep; cd sweep
      dshctl logs -f $(for i in $(seq 200); do RATE=a=1 dsh -q --detach --wait --sh ${run} $i 'x  y'; done)`);
    const failed = 'dshctl jobs --failed | grep -c fixed';
    expect((await sh(failed)).stdout).toBe('22\n');
    const repeated = await sh(
      'cd sweep; touch fixed; dshctl logs -f $(dshctl rerun --failed) && sort -n results',
    );
    expect(repeated.stdout).toBe(
      Array.from({ length: 200 }, (_, index) => `${index + 1} x  y a=1\n`).join(''),
    );
    expect((await sh(failed)).stdout).toBe('0\n');
  });

  test('dshctl jobs --failed also lists local foreground commands', async () => {
    await sh(`seq 0 2 | xargs -n1 dsh -H h1 sh -c 'exit $1' foreground`);
    const outcomes = `dshctl jobs --failed | awk '/foreground/ { print $5, $9 }'`;
    await waitUntil(
      'both failures to be listed',
      async () => (await sh(outcomes)).stdout === 'h1 1\nh1 2\n',
    );
  });

  test('works under any umask and passes it to the command', async () => {
    const { stdout } = await sh('umask 777; dsh --detach -H h2 sh -c umask');
    expect((await sh(`dshctl logs -f ${stdout}`)).status).toBe(0);
    expect((await sh(`dshctl logs ${stdout}`)).stdout).toBe('0777\n');
    expect((await sh(`dshctl logs -f $(dshctl rerun ${stdout})`)).stdout).toBe('0777\n0777\n');
  });

  test('does not consume the input of a loop', async () => {
    const { stdout } = await sh('seq 3 | while read n; do dsh --detach echo $n; done');
    expect(stdout.trim().split('\n')).toHaveLength(3);
  });

  test.each([
    ['dsh --detach -t top', '-t'],
    ['dsh --detach --gpus 2 true', 'more than any node has'],
    ['dsh --detach=h9 true', 'h9'],
    ['dshctl rerun', 'expected JOB... or --failed'],
    ['dshctl rerun --failed h2:999', 'you have no detached job 999 on h2'],
    ['dshctl wait h2:999', 'you have no detached job 999 on h2'],
    ['dsh --detach -H h2 no-such-program', 'no-such-program: command not found'],
    ['dsh --detach -H h1 no-such-program', 'no-such-program: command not found'],
    ['dshctl logs f1', 'you have no detached job f1 on h1; see dshctl jobs --all'],
    ['dshctl logs h1:999', 'you have no detached job 999 on h1; see dshctl jobs --all'],
    ['dshctl logs h2:999', 'you have no detached job 999 on h2; see dshctl jobs --all'],
  ])('%s fails with "%s"', async (line, reason) => {
    const { status, stderr } = await sh(line);
    expect(stderr).toContain(reason);
    expect(status).toBeGreaterThan(0);
  });
});
