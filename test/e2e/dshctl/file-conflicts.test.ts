/**
 * Tests that the installer and `dshctl shims` never modify files that they did not create, and that
 * shims find dsh without PATH.
 */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

let lab: Lab;

beforeAll(async () => {
  lab = await startLabWithoutSsh({ hosts: 1 });
});
afterAll(() => lab.close());

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, text, { mode: 0o755 });
}

/**
 * Each function creates a conflicting file and returns a reader, which yields `mine` while the file
 * is intact.
 */
const foreignFiles = Object.entries({
  'a file': (path: string) => {
    write(path, 'mine');
    return () => readFileSync(path, 'utf8');
  },
  'a dangling symlink': (path: string) => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    symlinkSync('mine', path);
    return () => readlinkSync(path);
  },
});

function runShims(home: string, ...args: string[]): ReturnType<Lab['runFrom']> {
  const environment = { HOME: home, XDG_DATA_HOME: home, CLAUDE_CONFIG_DIR: '', CODEX_HOME: '' };
  return lab.runFrom('h1', ['dshctl', 'shims', ...args], { environment });
}

async function listFiles(directory: string): Promise<string[]> {
  const { stdout } = await runCommand(['find', directory, '-not', '-type', 'd']);
  return stdout.split('\n').filter(Boolean).toSorted();
}

describe.each(foreignFiles)('%s at the target path', (_, create) => {
  test.each([
    ['compilers', ['cc', 'pytest'], 'pytest'],
    ['slurm', [], 'squeue'],
  ])('aborts "shims %s" before any shim is created', async (kind, names, conflicting) => {
    const directory = createTemporaryDirectory();
    const read = create(`${directory}/${conflicting}`);
    expect(await runShims(directory, kind, '--dir', directory, ...names)).toMatchObject({
      status: 1,
      stderr: `dshctl: ${directory}/${conflicting} was not created by dshctl shims, or was modified; move it away\n`,
    });
    expect([readdirSync(directory), read()]).toEqual([[conflicting], 'mine']);
  });

  test.each(['bin/dsh', 'share/man/man1/dsh.1', 'share/zsh/site-functions/_dsh', 'lib/dsh'])(
    'aborts the installer before any change, if the path is %s',
    async (name) => {
      const installation = prepareInstallation();
      const path = `${installation.prefix}/${name}`;
      const read = create(path);
      expect(await installation.install()).toMatchObject({
        status: 1,
        stderr: expect.stringContaining(`${path} belongs to another program`),
      });
      const found = await runCommand(['find', installation.prefix, '-not', '-type', 'd']);
      expect([found.stdout, read()]).toEqual([`${path}\n`, 'mine']);
    },
  );

  test.each(['bin/make', 'activate'])('aborts "shims agents", if the path is %s', async (name) => {
    const home = createTemporaryDirectory();
    const read = create(`${home}/dsh-shims/agents/${name}`);
    expect(await runShims(home, 'agents')).toMatchObject({ status: 1 });
    expect(read()).toBe('mine');
  });
});

test('"shims agents" preserves files that the user has added or edited', async () => {
  const home = createTemporaryDirectory();
  expect(await runShims(home, 'agents')).toMatchObject({ status: 0 });
  const userFiles = ['bin/my-tool', 'commands', 'notes'].map(
    (name) => `${home}/dsh-shims/agents/${name}`,
  );
  for (const path of userFiles) write(path, 'sleep');
  expect(await runShims(home, 'agents', '--mem', '1.5G')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('--mem 1536M -H h1: sleep\n'),
  });
  expect(readdirSync(`${home}/dsh-shims/agents/bin`)).toEqual(['my-tool', 'sleep']);
  expect(await runShims(home, 'remove', 'agents')).toMatchObject({ status: 0 });
  expect(await listFiles(home)).toEqual(userFiles);
});

test('"shims list" shows all shims, and "shims remove" deletes only the selected, unmodified ones', async () => {
  const home = createTemporaryDirectory();
  const list = async (): Promise<unknown> =>
    JSON.parse((await runShims(home, 'list', '--json')).stdout).shims;
  await runShims(home, 'compilers', 'one');
  await runShims(home, 'compilers', 'two');
  await runShims(home, 'compilers', '--dir', `${home}/new/bin`, 'three');
  await runShims(home, 'slurm', '--dir', `${home}/slurm`);
  expect((await runShims(home, 'list')).stdout).toMatch(/^compilers +\S+\/new\/bin +three$/m);
  rmSync(`${home}/slurm/srun`);
  write(`${home}/slurm/srun`, 'mine');
  expect((await runShims(home, 'remove', 'slurm')).stdout).toContain(`Kept ${home}/slurm/srun`);
  await runShims(home, 'remove', '--dir', `${home}/new/bin`);
  expect(await list()).toEqual([
    { kind: 'compilers', directory: `${home}/dsh-shims/compilers`, commands: ['one', 'two'] },
  ]);
  expect(await runShims(home, 'remove')).toMatchObject({ status: 2 });
  expect(await runShims(home, 'remove', '--all')).toMatchObject({ status: 0 });
  expect(await runShims(home, 'remove', '--all')).toMatchObject({ status: 0 });
  expect(await list()).toEqual([]);
  expect(readdirSync(home, { recursive: true })).toEqual(['slurm', 'slurm/srun']);
});

test('a compiler shim ignores an unrelated dsh in PATH', async () => {
  const directory = createTemporaryDirectory();
  write(`${directory}/other/dsh`, `#!/bin/sh\ntouch ${directory}/wrong\n`);
  write(`${directory}/other/mycc`, '#!/bin/sh\necho compiled "$@"\n');
  await runShims(directory, 'compilers', '--dir', `${directory}/shims`, 'mycc');
  const PATH = `${directory}/shims:${directory}/other:${lab.environment('h1').PATH}`;
  const result = await lab.runFrom('h1', ['mycc', 'a.c'], { environment: { PATH } });
  expect(result).toMatchObject({ status: 0, stdout: 'compiled a.c\n' });
  expect(existsSync(`${directory}/wrong`)).toBe(false);
});
