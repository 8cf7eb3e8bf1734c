/** Tests `dshctl shims` with invalid arguments and corrupt files. These tests need no daemon. */
import { existsSync, mkdirSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

let home: string;

beforeEach(() => {
  home = createTemporaryDirectory();
  mkdirSync(`${home}/bin`);
  writeFileSync(`${home}/bin/gcc`, '', { mode: 0o755 });
});

function shims(...args: string[]) {
  return runCommand([process.execPath, `${projectDirectory}/dist/dshctl.js`, 'shims', ...args], {
    directory: home,
    environment: { HOME: home, XDG_DATA_HOME: home, PATH: `${home}/links:${home}/bin` },
  });
}

const success = { status: 0, stderr: '' };

test.each([
  ['a file', (path: string) => writeFileSync(path, '')],
  ['a symlink loop', (path: string) => symlinkSync(path, path)],
])('shims whose directory was replaced by %s are treated as absent', async (_, create) => {
  await shims('compilers', '--dir', 'gone/x', 'gcc');
  rmSync(`${home}/gone`, { recursive: true });
  create(`${home}/gone`);
  expect(await shims('list', '--json')).toMatchObject({
    ...success,
    stdout: expect.stringContaining('"commands":[]'),
  });
  expect(await shims('remove', '--all')).toMatchObject(success);
  expect(readdirSync(home)).toEqual(['bin', 'gone']);
});

test.each([
  ['/proc/x/y', /^dshctl: cannot create directory \/proc\/x: [a-z -]+\n$/],
  ['/sys/x', /^dshctl: cannot create directory \/sys\/x: [a-z -]+\n$/],
  ['bin/gcc', /^dshctl: \S+\/bin\/gcc is not a directory\n$/],
  ['bin/gcc/x', /^dshctl: cannot create directory \S+\/gcc\/x: not a directory\n$/],
])('--dir %s is rejected with a one-line error', async (directory, message) => {
  expect(await shims('compilers', '--dir', directory, 'gcc')).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(message),
  });
  expect(readdirSync(home)).toEqual(['bin']);
});

test('a corrupt manifest is reported and does not block other shims', async () => {
  const corrupt = `${home}/dsh-shims/compilers-${'0'.repeat(16)}.json`;
  const reported = {
    status: 1,
    stderr: `dshctl: ${corrupt} is corrupt; delete it, and create the shims again\n`,
  };
  await shims('slurm');
  writeFileSync(corrupt, '{');
  expect(await shims('remove', 'slurm')).toMatchObject(success);
  expect(await shims('compilers', '--dir', 'links')).toMatchObject(success);
  expect(await shims('list')).toMatchObject({
    ...reported,
    stdout: expect.stringContaining('gcc'),
  });
  expect(await shims('remove', '--all')).toMatchObject(reported);
  expect(existsSync(`${home}/links`)).toBe(false);
});

test('settings with a duplicate key are rejected and do not block other shims', async () => {
  await shims('slurm');
  mkdirSync(`${home}/.claude`);
  writeFileSync(
    `${home}/.claude/settings.json`,
    '{"hooks": {}, "hooks": {}, "x": "# dshctl shims"}',
  );
  const refused = { status: 1, stderr: expect.stringContaining('duplicate key "hooks"') };
  expect(await shims('agents')).toMatchObject(refused);
  expect(await shims('remove', '--all')).toMatchObject(refused);
  expect(existsSync(`${home}/dsh-shims`)).toBe(false);
});

test('a shim name may have the maximum file name length, and a failed installation is rolled back', async () => {
  const [longest, tooLong] = ['x'.repeat(255), 'x'.repeat(256)];
  const failed = {
    status: 1,
    stderr: `dshctl: cannot write ${home}/a/b/${tooLong}: name too long\n`,
  };
  expect(await shims('compilers', '--dir', 'a/b', 'gcc', tooLong)).toMatchObject(failed);
  expect(readdirSync(home)).toEqual(['bin']);
  expect(await shims('compilers', '--dir', 'a/b', longest)).toMatchObject({ status: 0 });
  expect(await shims('compilers', '--dir', 'a/b', 'gcc', tooLong)).toMatchObject(failed);
  expect(readdirSync(`${home}/a/b`)).toEqual([longest]);
  expect(await shims('remove', '--all')).toMatchObject(success);
  expect(readdirSync(home)).toEqual(['bin']);
});

test.each([
  ['link', 'real'],
  ['real', 'link'],
])('shims created with --dir %s are removed with --dir %s', async (created, removed) => {
  mkdirSync(`${home}/real`);
  symlinkSync('real', `${home}/link`);
  expect(await shims('compilers', '--dir', created)).toMatchObject(success);
  expect(await shims('remove', '--dir', removed)).toMatchObject(success);
  expect(readdirSync(`${home}/real`)).toEqual([]);
});

test('a real Slurm in PATH causes a warning, but another set of Slurm shims does not', async () => {
  await shims('slurm', '--dir', 'links');
  expect(await shims('slurm')).toMatchObject(success);
  writeFileSync(`${home}/bin/sbatch`, '', { mode: 0o755 });
  expect(await shims('slurm')).toMatchObject({
    status: 0,
    stderr:
      'dshctl: warning: PATH has a real Slurm (sbatch); the shims run it unless DSH_SLURM=1\n',
  });
});

test('a program that is not in PATH causes a warning', async () => {
  expect(await shims('compilers', '--dir', 'links', 'gcc', 'nosuch')).toMatchObject({
    status: 0,
    stdout: expect.stringContaining('on the best node: gcc\n'),
    stderr: 'dshctl: warning: nosuch is not in PATH; its shim fails until it is installed\n',
  });
});
