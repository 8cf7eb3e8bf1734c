/** Tests the agent's lifetime: its socket, competing agents, the idle timeout, and shutdown. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { startAgent } from '../../../src/agent/agent.ts';
import { readProcess } from '../../../tools/lab/process-table.ts';
import { bundleProgram } from './fixtures/bundle.ts';
import { connectClient, requestShell } from './fixtures/client.ts';
import { createPrograms, type Programs, type Harness, startHarness } from './fixtures/harness.ts';
import { eventually } from '../../fixtures/eventually.ts';

/** In a container, an orphan may stay a zombie. */
const hasExited = (pid: number): boolean => readProcess(pid)?.isZombie ?? true;

let programs: Programs;
beforeAll(async () => {
  programs = await createPrograms();
});
afterAll(() => programs.remove());

async function startTestHarness(nodes: readonly string[]): Promise<Harness> {
  const harness = await startHarness(programs, nodes);
  onTestFinished(() => harness.close());
  return harness;
}

describe('the socket', () => {
  test('is accessible only to the user, and leaves no temporary file behind', async () => {
    const harness = await startTestHarness(['h2']);
    expect(lstatSync(harness.socketPath).mode & 0o777).toBe(0o600);
    const hidden = readdirSync(dirname(harness.socketPath)).filter((name) => name.startsWith('.'));
    expect(hidden).toEqual([]);
  });

  test('that cannot be created causes a one-line error', async () => {
    const socketPath = '/no/such/directory/agent.sock';
    await expect(startAgent({ socketPath, environment: {} })).rejects.toThrow(
      /^cannot listen at \/no\/such\/directory\/agent.sock: .*; set DSH_AGENT to another path$/,
    );
    expect(process.getActiveResourcesInfo()).not.toContain('PipeServerWrap');
  });
});

describe('with two agents at one path', () => {
  test('the later agent serves new clients, and the earlier agent exits after its last command', async () => {
    const harness = await startTestHarness(['h2']);
    const early = harness.run('read -r word; exit 4');
    await early.take('started');
    const { socketPath } = harness;
    const second = await startAgent({ socketPath, environment: process.env });
    expect(await run(harness, socketPath, 'exit 5')).toMatchObject({ status: 5 });
    expect(second.counts().channels).toBe(1);

    early.send({ type: 'data', stream: 0, bytes: Buffer.from('go\n') });
    expect(await early.takeFinalFrame()).toMatchObject({ status: 4 });
    await harness.agent.stopped;
    expect(await run(harness, socketPath, 'exit 6')).toMatchObject({ status: 6 });
    second.stop();
    await second.stopped;
  });

  test('every client is served even if the agents start simultaneously', async () => {
    const harness = await startTestHarness(['h2']);
    const environment = process.env;
    const path = join(programs.directory, 'contended');
    const starts = Array.from({ length: 5 }, () => startAgent({ socketPath: path, environment }));
    const outcomes = starts.map(async (start) => {
      await start;
      return run(harness, path, 'true');
    });
    for (const outcome of await Promise.all(outcomes)) expect(outcome).toMatchObject({ status: 0 });
    const agents = await Promise.all(starts);
    for (const agent of agents) agent.stop();
    await Promise.all(agents.map((agent) => agent.stopped));
  });
});

describe('an agent exits', () => {
  test('after the idle timeout, but not while it serves a client', async () => {
    const harness = await startTestHarness(['h2']);
    const socketPath = join(programs.directory, 'idle');
    const environment = { ...process.env, DSH_AGENT_IDLE: '0.2' };
    const agent = await startAgent({ socketPath, environment });
    expect(await run(harness, socketPath, 'sleep 0.5; exit 7')).toMatchObject({ status: 7 });
    await agent.stopped;
    expect(existsSync(socketPath)).toBe(false);
    expect(agent.counts()).toEqual({ clients: 0, channels: 0, jobs: 0 });
  });

  test('soon if it has no open channel', async () => {
    const socketPath = join(programs.directory, 'no-channels');
    const agent = await startAgent({ socketPath, environment: {} });
    await agent.stopped;
    expect(existsSync(socketPath)).toBe(false);
  });

  test('when its socket was removed', async () => {
    const harness = await startTestHarness(['h2']);
    rmSync(harness.socketPath);
    await harness.agent.stopped;
  });

  test('on SIGINT, reporting running commands as lost and the others as not started', async () => {
    const harness = await startTestHarness(['h2', 'hung', 'local']);
    const runner = harness.run('echo "runner $PPID."; sleep 60');
    const connecting = harness.run('true', { exclude: ['h2'] });
    const local = harness.run('true', { exclude: ['h2', 'hung'] });
    await local.take('run-local');
    const pid = Number(/runner (\d+)/.exec(await runner.takeOutput('.\n'))![1]);
    await connecting.take('hello');
    harness.agent.stop();
    const lost = await runner.takeFinalFrame();
    expect(lost).toMatchObject({ type: 'lost', pid: expect.any(Number) as number });
    expect(lost).toHaveProperty(
      'message',
      expect.stringMatching(
        /^h2: the dsh agent was stopped; process [1-9][0-9]* had started, and its outcome is unknown$/,
      ),
    );
    expect(await connecting.takeFinalFrame()).toMatchObject({ type: 'failed', reason: 'no-node' });
    await harness.agent.stopped;
    await eventually(() => expect(hasExited(pid)).toBe(true));
    expect(harness.daemon.liveJobs()).toBe(0);
  });
});

test('a killed agent leaves nothing that blocks the next one', async () => {
  const harness = await startTestHarness(['h2']);
  const program = await bundleProgram(
    'test/unit/agent/fixtures/agent-process.ts',
    programs.directory,
  );
  const socketPath = join(programs.directory, 'killed');
  const spawnAgent = async (): Promise<ReturnType<typeof spawn>> => {
    const agent = spawn(process.execPath, [program, socketPath], { stdio: 'inherit' });
    onTestFinished(() => void agent.kill('SIGKILL'));
    await eventually(() => expect(existsSync(socketPath)).toBe(true));
    return agent;
  };

  const first = await spawnAgent();
  const client = connectClient(socketPath);
  client.send(requestShell('echo "runner $PPID."; sleep 60', harness.requestDefaults));
  const runner = Number(/runner (\d+)/.exec(await client.takeOutput('.\n'))![1]);
  first.kill('SIGKILL');
  await client.closed;
  await eventually(() => expect(hasExited(runner)).toBe(true));

  const inode = lstatSync(socketPath).ino;
  const second = await spawnAgent();
  await eventually(() => expect(lstatSync(socketPath).ino).not.toBe(inode));
  expect(await run(harness, socketPath, 'exit 8')).toMatchObject({ status: 8 });
  second.kill('SIGTERM');
  expect(await once(second, 'exit')).toEqual([0, null]);
  expect(existsSync(socketPath)).toBe(false);
});

async function run({ requestDefaults }: Harness, path: string, script: string): Promise<unknown> {
  const client = connectClient(path);
  client.send(requestShell(script, requestDefaults));
  return client.takeFinalFrame();
}
