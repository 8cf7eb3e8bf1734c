/** An upgrade keeps each version that a process uses, and removes the others. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { hostname } from 'node:os';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { daemonArguments } from '../../../tools/lab/configuration.ts';
import { startEmbeddedLab } from '../../../tools/lab/loopback.ts';
import { writeProcfs } from '../../../tools/lab/procfs.ts';
import { builtPrograms, projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { endAgents } from '../../native/client/running-agents.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';
import { unprivileged } from '../../fixtures/temporary-directory.ts';

const installation = prepareInstallation();
const { folder, prefix } = installation;
let version = 0;
let lab: Lab;

beforeAll(async () => {
  await installation.install(version);
  lab = await startEmbeddedLab({ hosts: 1, daemons: false });
});
afterAll(() => lab.close());

async function upgrade(): Promise<void> {
  version += 1;
  expect(await installation.install(version)).toMatchObject({ status: 0, stderr: '' });
}

async function run(program: string, words: readonly string[], environment = {}): Promise<string> {
  const result = await lab.runFrom('h1', [`${prefix}/bin/${program}`, ...words], { environment });
  expect(result, result.stderr).toMatchObject({ status: 0 });
  return result.stdout;
}

/** Upgrades twice while the current version is in use, and again after `release` has ended that use. */
async function expectKeptUntil(release: () => unknown): Promise<void> {
  const used = installation.rootOf(version);
  await upgrade();
  await upgrade();
  const isKept = existsSync(`${used}/dist/agent.cjs`);
  await release();
  expect(isKept, 'the version in use is kept').toBe(true);
  await waitUntil('the removal of the unused version', async () => {
    await installation.install(version);
    return !existsSync(used);
  });
}

test('keeps the version of the agent', async () => {
  const socket = `${folder}/agent.sock`;
  await run('dsh', ['--fallback=local', 'true'], { DSH_AGENT: socket });
  // An agent without any connection exits soon.
  const connection = connect(socket);
  await once(connection, 'connect');
  await expectKeptUntil(() => connection.destroy() && endAgents(socket));
});

test('keeps the version of a client whose agent has another version', async () => {
  const socket = `${folder}/other-agent.sock`;
  const env = { ...lab.environment('h1'), DSH_AGENT: socket };
  async function start(dsh: string): Promise<ChildProcessWithoutNullStreams> {
    // The time limit makes the client stay as the command's parent.
    const client = spawn(dsh, ['--fallback=local', '--timeout', '1h', 'sh', '-c', 'echo; cat'], {
      env,
    });
    onTestFinished(() => void client.stdin.end());
    await once(client.stdout, 'data');
    return client;
  }
  await start(`${builtPrograms}/dsh`);
  const client = await start(`${prefix}/bin/dsh`);
  await expectKeptUntil(() => client.stdin.end());
});

test('keeps the version of a daemon in the background', async () => {
  const pid = await run('dshd', ['-b', '-p', ...daemonArguments(lab.directory, lab.host('h1'))]);
  await expectKeptUntil(() => process.kill(Number(pid)));
});

test('dsh -vv still runs its command if the code for the explanation is gone', async () => {
  const chunk = `${installation.rootOf(version)}/dist/chunks/choice-table.cjs`;
  const socket = `${folder}/verbose-agent.sock`;
  const pid = await run('dshd', ['-b', '-p', ...daemonArguments(lab.directory, lab.host('h1'))]);
  renameSync(chunk, `${chunk}.old`);
  const output = await run('dsh', ['-vv', '--fallback=fail', 'echo', 'ran'], { DSH_AGENT: socket });
  renameSync(`${chunk}.old`, chunk);
  await expectKeptUntil(() => {
    endAgents(socket);
    process.kill(Number(pid));
  });
  expect(output).toBe('ran\n');
});

test('keeps the version of a runner, which as root belongs to another user', async () => {
  const runner = spawn(`${prefix}/bin/dshexec`, ['--serve'], { cwd: '/', ...unprivileged });
  onTestFinished(() => void runner.kill());
  await once(runner.stdout, 'data');
  await expectKeptUntil(() => runner.kill());
});

test('keeps the version of the Slurm scheduler, so that a pending job still starts', async () => {
  // Batch jobs wait for a free CPU, so the node must look idle.
  writeProcfs(`${folder}/proc`, { cpus: 2 });
  const dshd = [`${projectDirectory}/bin/dshd`, '-b', '--path.procfs', `${folder}/proc`];
  await lab.runFrom('h1', [...dshd, ...daemonArguments(lab.directory, lab.host('h1'))]);
  const environment = { DSH_SLURM: '1', DSH_SLURM_SPOOL: `${folder}/slurm/${hostname()}` };
  await run('dshctl', ['shims', 'slurm', '--dir', `${prefix}/bin`], { XDG_DATA_HOME: folder });
  const submit = (...words: string[]): Promise<string> =>
    run('sbatch', ['--parsable', '-o', '/dev/null', ...words], environment);
  const first = await submit('--wrap', `until [ -e ${folder}/go ]; do sleep 0.1; done`);
  await submit('-d', `afterok:${first.trim()}`, '--wrap', `touch ${folder}/second`);
  await expectKeptUntil(async () => {
    writeFileSync(`${folder}/go`, '');
    await waitUntil('the second job', () => existsSync(`${folder}/second`));
    endAgents(lab.environment('h1')['DSH_AGENT']!);
  });
  expect(readdirSync(`${prefix}/lib`)).toHaveLength(2);
  // The shims have outlived the version that created them.
  expect(await run('squeue', ['--help'], environment)).toContain('is part of dsh');
});
