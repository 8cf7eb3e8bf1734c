/**
 * Tests that an upgrade retains every installed version that a process still uses, and removes the
 * others.
 */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { machine } from 'node:os';
import { basename } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { daemonArguments } from '../../../tools/lab/configuration.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { killAgents } from '../../native/client/running-agents.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';
import { unprivileged } from '../../fixtures/temporary-directory.ts';

const installation = prepareInstallation();
const { directory, prefix } = installation;
let version = 0;
let lab: Lab;

beforeAll(async () => {
  await installation.install(version);
  lab = await startLabWithoutSsh({ hosts: 1, daemons: false });
});
afterAll(() => lab.close());

async function upgrade(): Promise<void> {
  version += 1;
  expect(await installation.install(version)).toMatchObject({ status: 0, stderr: '' });
}

async function run(program: string, args: readonly string[], environment = {}): Promise<string> {
  const result = await lab.runFrom('h1', [`${prefix}/bin/${program}`, ...args], { environment });
  expect(result, result.stderr).toMatchObject({ status: 0 });
  return result.stdout;
}

/**
 * Expects the current version to survive two upgrades while it is in use, and to be removed by an
 * upgrade after `release`.
 */
async function expectRetainedUntil(release: () => unknown): Promise<void> {
  const used = installation.rootOf(version);
  await upgrade();
  await upgrade();
  const isRetained = existsSync(`${used}/dist/agent.cjs`);
  await release();
  expect(isRetained, 'the version in use is retained').toBe(true);
  await waitUntil('the removal of the unused version', async () => {
    await installation.install(version);
    return !existsSync(used);
  });
}

test('an upgrade retains the version of a running agent', async () => {
  const socket = `${directory}/agent.sock`;
  await run('dsh', ['--fallback=local', 'true'], { DSH_AGENT: socket });
  // Hold a connection, because an agent without one soon exits.
  const connection = connect(socket);
  await once(connection, 'connect');
  await expectRetainedUntil(() => {
    connection.destroy();
    killAgents(socket);
  });
});

test('an upgrade retains the version of a client whose agent has another version', async () => {
  const socket = `${directory}/other-agent.sock`;
  const env = { ...lab.environment('h1'), DSH_AGENT: socket };
  async function start(dsh: string): Promise<ChildProcessWithoutNullStreams> {
    // With a time limit, the client stays alive as the command's parent instead of exec'ing it.
    const client = spawn(dsh, ['--fallback=local', '--timeout', '1h', 'sh', '-c', 'echo; cat'], {
      env,
    });
    onTestFinished(() => void client.stdin.end());
    await once(client.stdout, 'data');
    return client;
  }
  // The agent must be of a later installation, or the client would replace it.
  const other = prepareInstallation();
  await start(`${other.directory}/source/dist/${machine()}/dsh`);
  const client = await start(`${prefix}/bin/dsh`);
  await expectRetainedUntil(() => client.stdin.end());
});

test('an upgrade retains the version of a background daemon', async () => {
  const pid = await run('dshd', ['-b', '-p', ...daemonArguments(lab.directory, lab.host('h1'))]);
  await expectRetainedUntil(() => process.kill(Number(pid)));
});

test("an upgrade retains the version of a runner, even another user's if it is run as root", async () => {
  const runner = spawn(`${prefix}/bin/dshexec`, ['--serve'], { cwd: '/', ...unprivileged });
  onTestFinished(() => void runner.kill());
  await once(runner.stdout, 'data');
  await expectRetainedUntil(() => runner.kill());
});

test('an upgrade retains the version of the job service, so that a pending job still starts', async () => {
  // Batch jobs wait for a free CPU, so the node must look idle.
  writeProcfs(`${directory}/proc`, { cpus: 2 });
  const dshd = [`${projectDirectory}/bin/dshd`, '-b', '--path.procfs', `${directory}/proc`];
  await lab.runFrom('h1', [...dshd, ...daemonArguments(lab.directory, lab.host('h1'))]);
  const slurm = '../lib/dsh/bin/slurm';
  const submit = (...args: string[]): Promise<string> =>
    run(`${slurm}/sbatch`, ['--parsable', '-o', '/dev/null', ...args]);
  const first = await submit('--wrap', `until [ -e ${directory}/go ]; do sleep 0.1; done`);
  await submit('-d', `afterok:${first.trim()}`, '--wrap', `touch ${directory}/second`);
  await expectRetainedUntil(async () => {
    writeFileSync(`${directory}/go`, '');
    await waitUntil('the second job', () => existsSync(`${directory}/second`));
    killAgents(lab.environment('h1')['DSH_AGENT']!);
  });
  expect(readdirSync(`${prefix}/lib`)).toHaveLength(2);
  expect(await run(`${slurm}/squeue`, ['--help'])).toContain('is part of dsh');
});

test("a running job survives an upgrade, and the new version's job service takes it over", async () => {
  // Its ancestors are the runner's two processes, its client, its supervisor and the service.
  const printService = `pid=$$; for _ in 1 2 3 4 5; do pid=$(cut -d' ' -f4 /proc/$pid/stat); done
    grep -ao 'dsh-[0-9]*/dist/job-service' /proc/$pid/cmdline`;
  const serviceOf = (each: number) => `${basename(installation.rootOf(each))}/dist/job-service\n`;
  const submit = async (script: string): Promise<string> =>
    (await run('dsh', ['-q', '--detach', '--sh', `cd ${directory}; ${script}`])).trim();
  const old = await submit(
    `${printService}; touch begun; until [ -e upgraded ]; do sleep 0.1; done; echo survived`,
  );
  await waitUntil('the job to run', () => existsSync(`${directory}/begun`));
  await upgrade();
  const next = await submit(`${printService}; touch upgraded`);
  expect(await run('dshctl', ['logs', '-f', old, next])).toBe(
    `${serviceOf(version - 1)}survived\n${serviceOf(version)}`,
  );
});
