/**
 * Tests many concurrent commands under the default limits of sshd, and recovery from a hung
 * connection.
 */
import { execFileSync } from 'node:child_process';
import { closeSync, mkdtempSync, openSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  onTestFinished,
  test,
} from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import {
  childrenOf,
  type ProcessIdentity,
  readArguments,
  signalProcess,
  waitUntilExited,
} from '../../../tools/lab/process-table.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { exitStatuses } from '../../../src/core/outcome.ts';
import { HEARTBEAT_MS } from '../../../src/core/wire/frame.ts';
import { type Invocation, startDsh, findComponent, type Component } from './fixtures/two-hosts.ts';

/** The defaults in sshd_config(5) of OpenSSH 9.2. */
const defaultLimits = ['MaxSessions 10', 'MaxStartups 10:30:100'];
const CONCURRENT_COMMANDS = 300;
/** Each command starts a local Node.js process, which takes 100 ms on a CPU that may be shared. */
const BURST_TIMEOUT_MS = 200_000;
/** After this much silence, the agent pings a channel before it uses it (`heartbeat.ts`). */
const PING_AFTER_SILENCE_MS = 2000;

let lab: Lab;
let directory: string;

describe('under the default limits of sshd', {
  tags: ['openssh-server', 'openssh-client'],
}, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3, sshdOptions: defaultLimits });
  });
  afterAll(() => lab.close());
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'dsh-limits-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  test(
    `${CONCURRENT_COMMANDS} concurrent commands all succeed over one connection per node`,
    async () => {
      const barrier = join(directory, 'barrier');
      execFileSync('mkfifo', [barrier]);
      // Each command records that it has started, and then blocks until the FIFO is opened for
      // writing.
      const each = 'dsh -n -x h1 sh -c ": >at-$1; : <barrier; echo $1" sh $1';
      const burst = lab.runFrom(
        'h1',
        [
          'sh',
          '-c',
          `seq ${CONCURRENT_COMMANDS} | xargs -P${CONCURRENT_COMMANDS} -n1 sh -c '${each}' sh`,
        ],
        {
          directory,
          timeoutMs: BURST_TIMEOUT_MS,
        },
      );
      const countStarted = (): number =>
        readdirSync(directory).filter((name) => name.startsWith('at-')).length;
      await waitUntil(
        'all commands to run concurrently',
        () => countStarted() === CONCURRENT_COMMANDS,
        BURST_TIMEOUT_MS,
      );
      const connections = childrenOf(findComponent(lab, 'agent')).filter(
        ({ pid }) => readArguments(pid)[0] === 'ssh',
      );
      const opener = openSync(barrier, 'r+');
      const { status, stdout, stderr } = await burst;
      closeSync(opener);
      expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
      const numbers = stdout
        .trim()
        .split('\n')
        .map(Number)
        .toSorted((a, b) => a - b);
      expect(numbers).toEqual(Array.from({ length: CONCURRENT_COMMANDS }, (_, index) => index + 1));
      expect(connections).toHaveLength(2);
    },
    2 * BURST_TIMEOUT_MS,
  );

  const hanging: readonly Component[] = ['ssh client', 'connection', 'remote transport', 'runner'];
  describe.each(hanging)('when the %s for a node hangs', (component) => {
    let other: Invocation;
    let client: ProcessIdentity;
    let hung: ProcessIdentity;

    /** Starts a command on another node, whose channel must be unaffected. */
    beforeEach(async () => {
      other = startDsh(lab, ['-H', 'h3', 'sh', '-c', 'echo up; exec sleep 1000']);
      await waitUntil('the command to start', () => other.output() === 'up\n');
    });
    afterEach(async () => {
      signalProcess(hung, 'SIGCONT');
      await waitUntilExited([hung]);
      expect(other.hasExited()).toBe(false);
      // Forwarding the signal proves that the other channel still works.
      other.child.kill('SIGTERM');
      expect(await other.result).toMatchObject({ signal: 'SIGTERM', stderr: '' });
    });

    function hang(): void {
      client = findComponent(lab, 'ssh client');
      hung = findComponent(lab, component);
      signalProcess(hung, 'SIGSTOP');
    }

    async function expectNewConnection(): Promise<void> {
      const result = await lab.runFrom('h1', ['dsh', '-H', 'h2', 'echo', 'ok']);
      expect(result).toMatchObject({ status: 0, stdout: 'ok\n', stderr: '' });
      // The login that has started a runner stays for as long as that runner.
      const hasSameRunner = component === 'ssh client' || component === 'connection';
      if (hasSameRunner && readArguments(client.pid).at(-1)?.includes('--transport start')) {
        signalProcess(client, 'SIGKILL');
      }
      await waitUntilExited([client]);
    }

    test('the next command gets a new connection if the channel was idle', async () => {
      await lab.runFrom('h1', ['dsh', '-H', 'h2', 'true']);
      hang();
      // A last echo may still be on its way.
      const lastSeenMs = performance.now() + HEARTBEAT_MS;
      await waitUntil(
        'the channel to require a ping',
        () => performance.now() - lastSeenMs > PING_AFTER_SILENCE_MS,
      );
      await expectNewConnection();
    });

    async function hangWhileRunning(options: readonly string[]): Promise<Invocation> {
      const invocation = startDsh(lab, [...options, '-H', 'h2', 'sh', '-c', 'echo up; cat']);
      // After a failure, its lease would keep the channel open, and fail the later tests too.
      onTestFinished(() => void invocation.child.kill('SIGKILL'));
      await waitUntil('the command to start', () => invocation.output() === 'up\n');
      hang();
      return invocation;
    }

    if (component === 'ssh client' || component === 'connection') {
      test('a running command continues over a new connection', async () => {
        const invocation = await hangWhileRunning([]);
        invocation.child.stdin!.end('input\n');
        expect(await invocation.result).toMatchObject({
          status: 0,
          stderr: expect.stringMatching(/^dsh: h2: connection lost; .*\n.* restored\n$/),
        });
        expect(invocation.output()).toBe('up\ninput\n');
        await expectNewConnection();
      });
    } else {
      test('a running command is lost when its lease expires, and the next one gets a new connection', async () => {
        const { status, stderr } = await (await hangWhileRunning(['--lease', '4'])).result;
        expect(status).toBe(exitStatuses.lost);
        expect(stderr).toMatch(/^dsh: h2: connection lost; .*\n.*the lease of 4s has expired.*\n$/);
        await expectNewConnection();
      });
    }
  });
});
