/**
 * Tests that no process of a job outlives the dsh processes that it depends on. Kills each of them
 * in turn, for each kind of command. docs/internals/failures.md describes the guarantees.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { NetnsLab } from '../../../tools/lab/netns.ts';
import {
  childrenOf,
  findByEnvironment,
  isAlive,
  type ProcessIdentity,
  readArguments,
  signalProcess,
} from '../../../tools/lab/process-table.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { exitStatuses } from '../../../src/core/outcome.ts';
import {
  type Invocation,
  startDsh,
  findComponent,
  findSupervisor,
  type Component,
  countJobs,
  startTwoHosts,
  warmUp,
} from './fixtures/two-hosts.ts';

/**
 * The documented cleanup time, from the moment the node can detect the failure. It is printed, not
 * asserted.
 */
const CLEANUP_GOAL_MS = 2000;
/** A generous deadline, because the test host may be busy. */
const CLEANUP_TIMEOUT_MS = 30_000;
/** Long enough for a busy host to renew it. */
const LEASE_SECONDS = 4;
/** A delay that a busy host or a congested link can cause, and that is not yet an outage. */
const STALL_MS = 1000;
const forever = 'sleep 1000';

/** Scripts for the kinds of command. Each prints `up` when it is ready. */
const commands = {
  sleeps: `echo up; exec ${forever}`,
  'has background children': `${forever} & ${forever} & echo up; wait`,
  'has daemonized': `(setsid sh -c 'echo up; exec ${forever} <&- >&- 2>&-' &); exec ${forever}`,
  'has a child in its own session': `setsid sh -c 'echo up; exec ${forever}' & wait`,
  'has a grandchild that holds stdout': `(${forever} &); echo up; exec ${forever}`,
  'ignores TERM and HUP': `trap '' TERM HUP INT; echo up; while :; do ${forever}; done`,
  'is stopped': `${forever} & echo up; wait`,
  'is a pipeline': `echo up; ${forever} | cat | cat`,
  'has 50 children that fork': `for i in $(seq 50); do
      (while :; do sleep 0.5; done) & done; echo up; wait`,
} as const;
type CommandKind = keyof typeof commands;
const commandKinds = Object.keys(commands) as CommandKind[];

let lab: Lab | NetnsLab;
let jobNumber = 0;
let slowestMs = 0;

interface Job {
  readonly invocation: Invocation;
  readonly variable: string;
  readonly supervisor: ProcessIdentity;
}

/** Starts a command on h2 and returns once it is ready. */
async function startJob(kind: CommandKind, options: readonly string[] = []): Promise<Job> {
  const job = await startScript(commands[kind], options);
  if (kind === 'is stopped') {
    for (const each of processesOf(job)) signalProcess(each, 'SIGSTOP');
  }
  return job;
}

async function startScript(script: string, options: readonly string[] = []): Promise<Job> {
  jobNumber += 1;
  const variable = `DSH_TEST_JOB=${process.pid}-${jobNumber}`;
  const [name, value] = variable.split('=');
  const invocation = startDsh(lab, [...options, '-H', 'h2', 'sh', '-c', script], {
    [name!]: value,
    DSH_GRACE: '0.2',
  });
  await waitUntil('the command to start', () => invocation.output() === 'up\n');
  return { invocation, variable, supervisor: await findSupervisor(variable) };
}

/** Returns the job's processes on its node, including reparented ones. */
function processesOf({ invocation, variable }: Job): readonly ProcessIdentity[] {
  const client = invocation.client();
  // The client's child is its signal witness, which counts as a leftover only if it is orphaned.
  const local = [invocation.child, ...(client ? [client, ...childrenOf(client)] : [])];
  return findByEnvironment(variable).filter(({ pid }) => !local.some((each) => each.pid === pid));
}

/**
 * Returns what remains of `jobs`. Other new processes on h2 do not count, because a connection may
 * add a login, a mount or an idle supervisor at any time, and keeps it for later commands.
 */
function findLeftovers(jobs: readonly Job[]): readonly ProcessIdentity[] {
  return jobs.flatMap((job) => [job.supervisor, ...processesOf(job)]).filter(isAlive);
}

async function expectCleanup(...jobs: readonly Job[]): Promise<void> {
  const startMs = performance.now();
  await expectNothingLeft(jobs, CLEANUP_TIMEOUT_MS);
  slowestMs = Math.max(slowestMs, performance.now() - startMs);
}

async function expectNothingLeft(jobs: readonly Job[], timeoutMs: number): Promise<void> {
  const deadlineAtMs = performance.now() + timeoutMs;
  const describeLeftovers = (): string[] =>
    findLeftovers(jobs).map(({ pid }) => `${pid}: ${readArguments(pid).join(' ')}`);
  await expect.poll(describeLeftovers, { timeout: timeoutMs }).toEqual([]);
  await waitUntil(
    "the job's reservation to be released",
    async () => (await countJobs(lab.host('h2'))) === 0,
    Math.max(0, deadlineAtMs - performance.now()),
  );
}

async function expectLost({ invocation }: Job, notices = ''): Promise<void> {
  // A client that stopped along with its command notices the loss only when it is continued, as by
  // `fg`.
  invocation.resume();
  const { status, stderr } = await invocation.result;
  expect(stderr).toMatch(new RegExp(`^${notices}dsh: [^\n]+\n$`));
  expect(status).toBe(exitStatuses.lost);
}

describe('no process of a job survives', {
  tags: ['openssh-server', 'openssh-client', 'iproute2'],
}, () => {
  beforeAll(async () => {
    slowestMs = 0;
    lab = await startTwoHosts();
  });
  afterAll(async () => {
    console.log(`slowest cleanup: ${slowestMs.toFixed(0)} ms, goal ${CLEANUP_GOAL_MS} ms`);
    await lab.close();
  });

  beforeEach(() => warmUp(lab));

  describe('SIGKILL of the client', () => {
    test.each(commandKinds)('when the command %s', async (kind) => {
      const job = await startJob(kind);
      signalProcess(job.invocation.client(), 'SIGKILL');
      await expectCleanup(job);
      job.invocation.resume();
      expect(await job.invocation.result).toMatchObject({ signal: 'SIGKILL', stderr: '' });
    });

    test('when its signal witness is stopped', async () => {
      const job = await startJob('sleeps');
      const client = job.invocation.client();
      const witness = childrenOf(client)[0]!;
      await waitUntil(
        'the witness to start',
        () => readArguments(witness.pid)[0] === 'signal-witness',
      );
      signalProcess(witness, 'SIGSTOP');
      signalProcess(client, 'SIGKILL');
      await expectCleanup(job);
    });
  });

  // These processes serve all commands, so one failure tests every kind.
  test.each<Component>(['agent', 'local transport', 'remote transport', 'runner'])(
    'SIGKILL of the %s',
    async (component) => {
      const jobs = await Promise.all(commandKinds.map((kind) => startJob(kind)));
      signalProcess(findComponent(lab, component), 'SIGKILL');
      await expectCleanup(...jobs);
      for (const job of jobs) await expectLost(job);
    },
  );

  test.each(['SIGINT', 'SIGKILL'] as const)('%s of the agent while ssh stalls', async (signal) => {
    const job = await startJob('sleeps');
    const ssh = findComponent(lab, 'ssh client');
    signalProcess(ssh, 'SIGSTOP');
    signalProcess(findComponent(lab, 'agent'), signal);
    await sleep(STALL_MS);
    signalProcess(ssh, 'SIGCONT');
    await expectNothingLeft([job], CLEANUP_TIMEOUT_MS);
    await expectLost(job);
  });

  describe('SIGKILL of the supervisor', () => {
    // A killed supervisor cannot clean up processes that are in their own session.
    const escaped: readonly CommandKind[] = ['has daemonized', 'has a child in its own session'];
    const guaranteed = commandKinds.filter((kind) => !escaped.includes(kind));
    test.each(guaranteed)('when the command %s', async (kind) => {
      const job = await startJob(kind);
      signalProcess(job.supervisor, 'SIGKILL');
      await expectCleanup(job);
      await expectLost(job);
    });
  });

  describe('the exit of the command', () => {
    test.each([
      ['with a status under a time limit', 'exit 7', ['--timeout=1h'], { status: 7, signal: null }],
      ['by a signal', 'kill -KILL $$', [], { status: null, signal: 'SIGKILL' as const }],
    ])('%s, except a process in its own session', async (_, lastCommand, options, expected) => {
      // The children hold stdout open, and one of them ignores SIGTERM.
      const script = `${forever} & (trap '' TERM; exec ${forever}) &
        (setsid sh -c 'echo up; exec ${forever}' &); read line; ${lastCommand}`;
      const job = await startScript(script, options);
      job.invocation.child.stdin!.end('\n');
      const stderr = expect.stringMatching(/^dsh: terminating .*\n$/);
      expect(await job.invocation.result).toMatchObject({ ...expected, stderr });
      await waitUntil(
        'only the daemon to remain',
        () => findLeftovers([job]).length === 1,
        CLEANUP_TIMEOUT_MS,
      );
      const [daemon] = findLeftovers([job]);
      expect(readArguments(daemon!.pid)).toEqual(forever.split(' '));
      signalProcess(daemon!, 'SIGKILL');
      await expectCleanup(job);
    });
  });

  test('an outage that outlasts the lease', { tags: ['root', 'namespaces'] }, async () => {
    const options = ['--lease', String(LEASE_SECONDS)];
    const jobs = await Promise.all(commandKinds.map((kind) => startJob(kind, options)));
    const node = (lab as NetnsLab).host('h2');
    await node.disconnect();
    try {
      await expectNothingLeft(jobs, 1000 * LEASE_SECONDS + CLEANUP_TIMEOUT_MS);
      for (const job of jobs) await expectLost(job, 'dsh: h2: connection lost; .*\n');
    } finally {
      await node.reconnect();
    }
  });
});
