/**
 * Tests that no process of a job outlives the dsh processes that it depends on. Kills each of them
 * in turn, for each kind of command. docs/internals/failures.md describes the guarantees.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { NetnsLab } from '../../../tools/lab/netns.ts';
import {
  findByEnvironment,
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
  type Component,
  countJobs,
  HEARTBEAT_TIMEOUT_MS,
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
let before: readonly ProcessIdentity[];
let jobNumber = 0;
let slowestMs = 0;

interface Job {
  readonly invocation: Invocation;
  readonly variable: string;
}

/** Starts a command on h2 and returns once it is ready. */
async function startJob(kind: CommandKind): Promise<Job> {
  const job = await startScript(commands[kind]);
  if (kind === 'is stopped') {
    for (const each of processesOf(job)) signalProcess(each, 'SIGSTOP');
  }
  return job;
}

async function startScript(script: string): Promise<Job> {
  jobNumber += 1;
  const variable = `DSH_TEST_JOB=${process.pid}-${jobNumber}`;
  const [name, value] = variable.split('=');
  const invocation = startDsh(lab, ['-H', 'h2', 'sh', '-c', script], { [name!]: value });
  await waitUntil('the command to start', () => invocation.output() === 'up\n');
  return { invocation, variable };
}

/** Returns the job's processes on its node, including reparented ones. */
function processesOf({ invocation, variable }: Job): readonly ProcessIdentity[] {
  const client = [invocation.child.pid, invocation.client()?.pid];
  return findByEnvironment(variable).filter(({ pid }) => !client.includes(pid));
}

/** Returns every process that has appeared on h2 since the test began. */
function findNewProcesses(): readonly ProcessIdentity[] {
  const known = new Set(before.map(({ pid }) => pid));
  return lab
    .host('h2')
    .processes()
    .filter(({ pid }) => !known.has(pid));
}

/** Returns the new processes on h2 and the processes of `jobs`, without duplicates. */
function findLeftovers(jobs: readonly Job[]): readonly ProcessIdentity[] {
  const found = [...findNewProcesses(), ...jobs.flatMap(processesOf)];
  return [...new Map(found.map((each) => [each.pid, each])).values()];
}

async function expectCleanup(job: Job): Promise<void> {
  const startMs = performance.now();
  await expectNothingLeft([job], CLEANUP_TIMEOUT_MS);
  slowestMs = Math.max(slowestMs, performance.now() - startMs);
}

async function expectNothingLeft(jobs: readonly Job[], timeoutMs: number): Promise<void> {
  const deadlineAtMs = performance.now() + timeoutMs;
  await waitUntil("the job's processes to exit", () => findLeftovers(jobs).length === 0, timeoutMs);
  await waitUntil(
    "the job's reservation to be released",
    async () => (await countJobs(lab.host('h2'))) === 0,
    Math.max(0, deadlineAtMs - performance.now()),
  );
}

async function expectLost({ invocation }: Job): Promise<void> {
  // A client that stopped along with its command notices the loss only when it is continued, as by
  // `fg`.
  invocation.resume();
  const { status, stderr } = await invocation.result;
  expect(stderr).toMatch(/^dsh: [^\n]+\n$/);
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

  beforeEach(async () => {
    await warmUp(lab);
    before = lab.host('h2').processes();
  });

  describe('SIGKILL of the client', () => {
    test.each(commandKinds)('when the command %s', async (kind) => {
      const job = await startJob(kind);
      signalProcess(job.invocation.client(), 'SIGKILL');
      await expectCleanup(job);
      job.invocation.resume();
      expect(await job.invocation.result).toMatchObject({ signal: 'SIGKILL', stderr: '' });
    });
  });

  const killed: readonly Component[] = [
    'agent',
    'ssh client',
    'connection',
    'runner',
    'supervisor',
  ];
  describe.each(killed)('SIGKILL of the %s', (component) => {
    test.each(guaranteedKinds(component))('when the command %s', async (kind) => {
      const job = await startJob(kind);
      signalProcess(findComponent(lab, component), 'SIGKILL');
      await expectCleanup(job);
      await expectLost(job);
    });
  });

  describe('the exit of the command', () => {
    test.each([
      ['with a status', 'exit 7', { status: 7, signal: null }],
      ['by a signal', 'kill -KILL $$', { status: null, signal: 'SIGKILL' as const }],
    ])('%s, except a process in its own session', async (_, lastCommand, expected) => {
      // The children hold stdout open, and one of them ignores SIGTERM.
      const script = `${forever} & (trap '' TERM; exec ${forever}) &
        (setsid sh -c 'echo up; exec ${forever}' &); read line; ${lastCommand}`;
      const job = await startScript(script);
      job.invocation.child.stdin!.end('\n');
      expect(await job.invocation.result).toMatchObject({ ...expected, stderr: '' });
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

  // Runs all kinds of command at once, because detecting a network outage is slow.
  test('a network outage', { tags: ['root', 'namespaces'] }, async () => {
    const jobs = await Promise.all(commandKinds.map(startJob));
    const node = (lab as NetnsLab).host('h2');
    await node.disconnect();
    try {
      const outageStartMs = performance.now();
      await expectNothingLeft(jobs, HEARTBEAT_TIMEOUT_MS + CLEANUP_TIMEOUT_MS);
      for (const { invocation } of jobs) invocation.resume();
      await waitUntil(
        'every client to exit',
        () => jobs.every(({ invocation }) => invocation.hasExited()),
        outageStartMs + HEARTBEAT_TIMEOUT_MS + CLEANUP_TIMEOUT_MS - performance.now(),
      );
      for (const job of jobs) await expectLost(job);
    } finally {
      await node.reconnect();
    }
  });
});

/**
 * Returns the kinds of command whose cleanup is guaranteed if `component` is killed. A killed
 * supervisor cannot clean up processes that are in their own session.
 */
function guaranteedKinds(component: Component): readonly CommandKind[] {
  const escaped: readonly CommandKind[] = ['has daemonized', 'has a child in its own session'];
  return component === 'supervisor'
    ? commandKinds.filter((kind) => !escaped.includes(kind))
    : commandKinds;
}
