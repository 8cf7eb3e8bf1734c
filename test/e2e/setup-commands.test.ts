/** Set-up commands leave foreign files alone, and shims do not depend on PATH to find dsh. */
import {
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../lab/cluster.ts';
import { runCommand } from '../../lab/command.ts';
import { startEmbeddedLab } from '../../lab/loopback.ts';
import { projectDirectory } from '../../lab/project.ts';
import { prepareInstallation } from '../support/installation.ts';
import { createTemporaryFolder } from '../support/temporary-folder.ts';

const bin = `${projectDirectory}/bin`;
let lab: Lab;

beforeAll(async () => {
  lab = await startEmbeddedLab({ hosts: 1 });
});
afterAll(() => lab.close());

function write(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, text, { mode: 0o755 });
}

/** Each creates a foreign file, and returns a function that reads it back as `mine`. */
const foreignFiles = Object.entries({
  'a file': (path: string) => {
    write(path, 'mine');
    return () => readFileSync(path, 'utf8');
  },
  'a dangling link': (path: string) => {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    symlinkSync('mine', path);
    return () => readlinkSync(path);
  },
});

function runGate(config: string, ...words: string[]): ReturnType<Lab['runFrom']> {
  const environment = {
    HOME: config,
    XDG_CONFIG_HOME: config,
    CLAUDE_CONFIG_DIR: '',
    CODEX_HOME: '',
  };
  return lab.runFrom('h1', ['dshctl', 'gate', ...words], { environment });
}

describe.each(foreignFiles)('%s in the way', (_, create) => {
  test.each([
    ['dsh-masquerade', ['cc', 'pytest'], 'pytest'],
    ['dsh-slurm', [], 'squeue'],
  ])('stops %s before it creates a link', async (program, names, taken) => {
    const folder = createTemporaryFolder();
    const read = create(`${folder}/${taken}`);
    expect(await runCommand([`${bin}/${program}`, folder, ...names])).toMatchObject({
      status: 1,
      stderr: `${program}: ${folder}/${taken} belongs to another program: choose another directory\n`,
    });
    expect([readdirSync(folder), read()]).toEqual([[taken], 'mine']);
  });

  test.each(['bin/dsh', 'share/man/man1/dsh.1', 'share/zsh/site-functions/_dsh', 'lib/dsh'])(
    'at %s stops the installer before it changes anything',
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

  test.each(['bin/make', 'enter'])('at %s stops dshctl gate', async (name) => {
    const config = createTemporaryFolder();
    const read = create(`${config}/dsh-gate/${name}`);
    expect(await runGate(config)).toMatchObject({ status: 1 });
    expect(read()).toBe('mine');
  });
});

test('dshctl gate keeps the files that a user has added', async () => {
  const config = createTemporaryFolder();
  expect(await runGate(config)).toMatchObject({ status: 0 });
  const added = ['bin/my-tool', 'notes'].map((name) => `${config}/dsh-gate/${name}`);
  for (const path of added) write(path, 'mine');
  expect(await runGate(config)).toMatchObject({ status: 0 });
  expect(await runGate(config, '--remove')).toMatchObject({ status: 0 });
  const found = await runCommand(['find', config, '-not', '-type', 'd']);
  expect(found.stdout.trim().split('\n').toSorted()).toEqual(added);
});

test('a compiler shim ignores an unrelated dsh in PATH', async () => {
  const folder = createTemporaryFolder();
  write(`${folder}/other/dsh`, `#!/bin/sh\ntouch ${folder}/wrong\n`);
  write(`${folder}/other/mycc`, '#!/bin/sh\necho compiled "$@"\n');
  await runCommand([`${bin}/dsh-masquerade`, `${folder}/shims`, 'mycc']);
  const PATH = `${folder}/shims:${folder}/other:${lab.environment('h1').PATH}`;
  const result = await lab.runFrom('h1', ['mycc', 'a.c'], { environment: { PATH } });
  expect(result).toMatchObject({ status: 0, stdout: 'compiled a.c\n' });
  expect(existsSync(`${folder}/wrong`)).toBe(false);
});
