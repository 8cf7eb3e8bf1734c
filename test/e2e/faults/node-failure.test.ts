/**
 * Tests the outcome that dsh reports if a node fails at each point in a command's life cycle, and
 * that a command that may have started is rerun only with --retry. docs/internals/failures.md has
 * the rules.
 */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { findByEnvironment } from '../../../tools/lab/process-table.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { exitStatuses } from '../../../src/core/outcome.ts';

const droppingShell = `${projectDirectory}/test/e2e/faults/fixtures/dropping-shell.mjs`;
const append = 'echo ran >>log';
/** Redirects the output to a file, so that a test can read it while the command runs. */
const dshScript = 'dsh "$@" >output; status=$?; cat output; exit $status';
/**
 * Excluding h1 makes dsh try h3 and then h2, which is draining. A lower cost would not ensure that
 * order, because a node that responds late loses to one that responds in time.
 */
const h3First = ['-x', 'h1'];

let lab: Lab;
let directory: string;
let count = 0;

/** Waits until all processes of the command have exited, and returns how many times it ran. */
async function countRuns(variable: string): Promise<number> {
  await waitUntil('the command to exit', () => findByEnvironment(variable).length === 0);
  return countLines();
}

function countLines(): number {
  return read('log').split('ran\n').length - 1;
}

function read(name: string): string {
  const file = join(directory, name);
  return existsSync(file) ? readFileSync(file, 'utf8') : '';
}

interface Run extends CommandResult {
  readonly runs: number;
}

async function dsh(args: readonly string[], environment: NodeJS.ProcessEnv = {}): Promise<Run> {
  count += 1;
  const [name, value] = ['TEST_RUN', `${process.pid}-${count}`];
  const result = await lab.runFrom('h1', ['sh', '-c', dshScript, 'sh', ...args], {
    directory,
    environment: { ...environment, [name]: value },
  });
  return { ...result, runs: await countRuns(`${name}=${value}`) };
}

/**
 * Returns an environment in which the first connection is dropped at `point`. Later connections are
 * unaffected. After a `crash`, they find that dsh's processes on the node are gone.
 */
function dropConnectionAt(point: string, fault: 'crash' | 'outage' = 'crash'): NodeJS.ProcessEnv {
  const flag = join(directory, 'flag');
  writeFileSync(flag, '');
  const args = [process.execPath, droppingShell, `"${point}"`, fault, flag, lab.remoteShell];
  return { DSH_RSH: args.join(' ') };
}

async function waitForH3(): Promise<void> {
  await waitUntil('h1 to prefer h3', async () => {
    const table = await lab.host('h1').statusTable();
    return table.includes('h3 ok ') && table.includes('h2 draining ');
  });
}

const oneLine = (text: string): unknown =>
  expect.stringMatching(new RegExp(`^dsh: h3: .*${text}.*\n$`));

const outageNotice = 'dsh: h3: connection lost; reconnecting\n';
const retryOutageNotice = `${outageNotice.trim()} (--retry waits up to 1d for the node; see --lease)\n`;
const afterOutage = (text: string): unknown =>
  expect.stringMatching(new RegExp(`^${outageNotice}dsh: h3: .*${text}.*\n$`));

describe('when a node fails', { tags: ['openssh-server', 'openssh-client'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 3 });
    expect(await lab.runFrom('h2', ['dshctl', 'drain', 'h2'])).toMatchObject({ status: 0 });
    await waitForH3();
  });
  afterAll(() => lab.close());
  beforeEach(() => {
    directory = mkdtempSync(join(tmpdir(), 'dsh-node-failure-'));
  });
  afterEach(() => rmSync(directory, { recursive: true }));

  describe('before the connection is made', () => {
    // The daemon still advertises h3, but its sshd is down and no earlier channel remains.
    beforeEach(async () => {
      await lab.host('h3').kill('all');
      await lab.host('h3').startDaemon();
    });
    afterEach(async () => {
      await lab.host('h3').start();
      // The daemon excludes an unreachable node for a while. Restarting it clears that state.
      await lab.host('h1').kill('dshd');
      await lab.host('h1').startDaemon();
      await waitForH3();
    });

    test('the command is reported as not started if no other node is eligible', async () => {
      expect(await dsh(['-H', 'h3', 'sh', '-c', append])).toMatchObject({
        status: exitStatuses.notStarted,
        stderr: oneLine('Connection refused'),
        runs: 0,
      });
    });

    test('the command runs on another eligible node', async () => {
      const result = await dsh(['-v', ...h3First, 'sh', '-c', append]);
      expect(result).toMatchObject({ status: 0, runs: 1 });
      expect(result.stderr).toMatch(
        /^dsh: h3: .*; trying another node\ndsh: h2\ndsh: h2: waited for .*\n$/,
      );
    });
  });

  test('and restarts while its channel is idle, the next command reconnects', async () => {
    await dsh(['-H', 'h3', 'true']);
    await lab.host('h3').kill('all');
    await lab.host('h3').start();
    await waitForH3();
    expect(await dsh(['-H', 'h3', 'sh', '-c', append])).toMatchObject({ status: 0, runs: 1 });
  });

  test('during the directory probe, the command runs on another node', async () => {
    const args = ['-v', ...h3First, 'sh', '-c', append];
    const result = await dsh(args, dropConnectionAt('before probe exit'));
    expect(result).toMatchObject({ status: 0, runs: 1 });
    expect(result.stderr).toMatch(
      /^dsh: h3: the connection was lost; trying another node\ndsh: h2\ndsh: h2: waited for .*\n$/,
    );
  });

  const points = [
    {
      point: 'before START',
      when: 'after START was sent but before it arrived',
      runs: 0,
      runsWithRetry: 1,
    },
    {
      point: 'before STARTED',
      when: 'after the command started but before the agent was notified',
      runs: 1,
      runsWithRetry: 2,
    },
    // The command has produced output, which a rerun would duplicate.
    {
      point: 'before exit',
      when: 'after the command exited but before the agent was notified',
      runs: 1,
      runsWithRetry: 1,
      output: 'out\n',
    },
  ];
  describe.each(points)('$when', ({ point, runs, runsWithRetry, output = '' }) => {
    const script = output === '' ? append : `${append}; echo out`;
    test('the command is reported as lost and is not rerun', async () => {
      const result = await dsh([...h3First, 'sh', '-c', script], dropConnectionAt(point));
      expect(result).toMatchObject({
        status: exitStatuses.lost,
        stdout: output,
        stderr: afterOutage('the node has restarted'),
        runs,
      });
    });

    test('the command runs exactly once if only the connection fails', async () => {
      const args = ['--retry', '1', ...h3First, 'sh', '-c', script];
      expect(await dsh(args, dropConnectionAt(point, 'outage'))).toMatchObject({
        status: 0,
        stdout: output,
        stderr: `${retryOutageNotice}dsh: h3: connection restored\n`,
        runs: 1,
      });
    });

    test('--retry reruns the command unless it has produced output', async () => {
      const args = ['--retry', '1', ...h3First, 'sh', '-c', script];
      const result = await dsh(args, dropConnectionAt(point));
      expect(result.runs).toBe(runsWithRetry);
      expect(result.status).toBe(runsWithRetry > runs ? 0 : exitStatuses.lost);
    });
  });

  // `outages/reboot.ts` tests a command that has produced no output.
  test('after the command has produced output, --retry does not rerun it', async () => {
    const script = `echo out; ${append}; exec sleep 1000`;
    const running = dsh(['--retry', '1', ...h3First, 'sh', '-c', script]);
    await waitUntil('the command to start', () => countLines() > 0 && read('output') === 'out\n');
    await lab.host('h3').kill('all');
    await lab.host('h3').start();
    expect(await running).toMatchObject({ status: exitStatuses.lost, stdout: 'out\n', runs: 1 });
  });
});
