/** `dshctl shims compilers`: distributes a build that does not know dsh, by PATH alone. */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { writeProgram } from '../../../tools/lab/demo-program.ts';
import { type CommandResult } from '../../../tools/lab/run-command.ts';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { builtPrograms } from '../../../tools/lab/project-paths.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

describe('compiler shims', { tags: ['openssh-server', 'gcc', 'libc6-dev', 'make'] }, () => {
  const folder = createTemporaryFolder();
  const links = `${folder}/links`;
  let lab: Lab;

  beforeAll(async () => {
    // A compiler that records the program that started it, and then runs gcc.
    mkdirSync(`${folder}/bin`);
    const compiler = `readlink /proc/$PPID/exe >>${folder}/parents; exec gcc "$@"`;
    writeFileSync(`${folder}/bin/mycc`, `#!/bin/sh\n${compiler}\n`, { mode: 0o755 });
    lab = await startLoopbackLab({
      hosts: 2,
      attributes: (host) => (host === 'h1' ? 'speed=0.001' : ''),
    });
  });
  afterAll(async () => lab.close());

  function runFromH1(path: string, words: readonly string[]): Promise<CommandResult> {
    const PATH = `${path}:${folder}/bin:${lab.environment('h1').PATH}`;
    return lab.runFrom('h1', words, { directory: `${folder}/source`, environment: { PATH } });
  }

  function createShims(directory: string, ...names: string[]): Promise<CommandResult> {
    const words = ['dshctl', 'shims', 'compilers', '--dir', directory, ...names];
    return lab.runFrom('h1', words, { environment: { XDG_DATA_HOME: folder } });
  }

  test('makes links for the compilers of this machine, or those that are named', async () => {
    const all = await createShims(`${folder}/all`);
    expect(all).toMatchObject({ status: 0, stderr: '' });
    expect(readdirSync(`${folder}/all`)).toEqual(expect.arrayContaining(['cc', 'gcc']));
    const named = await createShims(links, 'mycc');
    expect(named.stdout).toContain(`To use them in this shell: export PATH='${links}':$PATH\n`);
    expect(readdirSync(links)).toEqual(['mycc']);
    expect(await createShims(links, 'mycc')).toMatchObject({ status: 0 });
  });

  test('has a real make compile on the other node, by PATH alone', async () => {
    writeProgram(`${folder}/source`);
    const made = await runFromH1(links, ['make', '-j4', 'CC=mycc']);
    expect(made).toMatchObject({ status: 0, stderr: '' });
    const parents = readFileSync(`${folder}/parents`, 'utf8').trim().split('\n');
    // Nine files and the link. h1 takes a job only when h2, the much faster one, did not answer in time.
    expect(parents).toHaveLength(10);
    expect(parents).toContain(realpathSync(`${builtPrograms}/dshexec-serve`));
    const built = await runFromH1(links, ['./program']);
    expect(built.stdout).toBe('eight small files were compiled and linked together \n');
  });

  test('does not call itself, however many directories of links there are', async () => {
    symlinkSync(links, `${folder}/links-again`);
    const path = `${links}:${folder}/links-again:${links}/`;
    expect(await runFromH1(path, ['mycc', '--version'])).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('gcc'),
    });
  });

  test('says what is missing', async () => {
    await createShims(links, 'no-such-cc');
    expect(await runFromH1(links, ['no-such-cc'])).toMatchObject({
      status: 127,
      stderr: `dsh: no other no-such-cc in PATH: expected the real compiler after ${links}\n`,
    });
    expect(await createShims('')).toMatchObject({ status: 2 });
    expect(await createShims(links, 'a/b')).toMatchObject({ status: 2 });
  });
});
