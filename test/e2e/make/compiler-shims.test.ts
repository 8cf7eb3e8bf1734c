/** Tests `dshctl shims compilers`, which distributes an unmodified build through PATH alone. */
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
import { nativeProgramDirectory } from '../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe('compiler shims', { tags: ['openssh-server', 'gcc', 'libc6-dev', 'make'] }, () => {
  const root = createTemporaryDirectory();
  const shimDirectory = `${root}/links`;
  let lab: Lab;

  beforeAll(async () => {
    // A compiler that records the program that started it, and then runs gcc.
    mkdirSync(`${root}/bin`);
    const compiler = `readlink /proc/$PPID/exe >>${root}/parents; exec gcc "$@"`;
    writeFileSync(`${root}/bin/mycc`, `#!/bin/sh\n${compiler}\n`, { mode: 0o755 });
    lab = await startLoopbackLab({
      hosts: 2,
      attributes: (host) => (host === 'h1' ? 'speed=0.001' : ''),
    });
  });
  afterAll(async () => lab.close());

  function runFromH1(path: string, argv: readonly string[]): Promise<CommandResult> {
    const PATH = `${path}:${root}/bin:${lab.environment('h1').PATH}`;
    return lab.runFrom('h1', argv, { directory: `${root}/source`, environment: { PATH } });
  }

  function createShims(directory: string, ...names: string[]): Promise<CommandResult> {
    const argv = ['dshctl', 'shims', 'compilers', '--dir', directory, ...names];
    return lab.runFrom('h1', argv, { environment: { XDG_DATA_HOME: root } });
  }

  test('are created for the installed compilers, or for the named ones', async () => {
    const all = await createShims(`${root}/all`);
    expect(all).toMatchObject({ status: 0, stderr: '' });
    expect(readdirSync(`${root}/all`)).toEqual(expect.arrayContaining(['cc', 'gcc']));
    const named = await createShims(shimDirectory, 'mycc');
    expect(named.stdout).toContain(
      `To use them in this shell: export PATH='${shimDirectory}':$PATH\n`,
    );
    expect(readdirSync(shimDirectory)).toEqual(['mycc']);
    expect(await createShims(shimDirectory, 'mycc')).toMatchObject({ status: 0 });
  });

  test('make an unmodified build compile on the remote node', async () => {
    writeProgram(`${root}/source`);
    const result = await runFromH1(shimDirectory, ['make', '-j4', 'CC=mycc']);
    expect(result).toMatchObject({ status: 0, stderr: '' });
    const parents = readFileSync(`${root}/parents`, 'utf8').trim().split('\n');
    // Nine compilations and one link. h1 gets a job only if the much faster h2 does not respond in
    // time.
    expect(parents).toHaveLength(10);
    expect(parents).toContain(realpathSync(`${nativeProgramDirectory}/dshexec-serve`));
    const built = await runFromH1(shimDirectory, ['./program']);
    expect(built.stdout).toBe('eight small files were compiled and linked together \n');
  });

  test('do not invoke themselves, however often their directory appears in PATH', async () => {
    symlinkSync(shimDirectory, `${root}/links-again`);
    const path = `${shimDirectory}:${root}/links-again:${shimDirectory}/`;
    expect(await runFromH1(path, ['mycc', '--version'])).toMatchObject({
      status: 0,
      stdout: expect.stringContaining('gcc'),
    });
  });

  describe('with a pipe on stdin', () => {
    beforeAll(async () => {
      // These programs print their input, which shows whether the shim has passed it on.
      const names = ['arm-none-eabi-g++-12', 'filter'];
      for (const name of names)
        writeFileSync(`${root}/bin/${name}`, '#!/bin/sh\ncat', { mode: 0o755 });
      mkdirSync(`${root}/source`, { recursive: true });
      writeFileSync(`${root}/source/plain.rsp`, '-c "a.c"\n');
      writeFileSync(`${root}/source/stdin.rsp`, '-x c\n"-"\n');
      symlinkSync('/dev/stdin', `${root}/source/link.c`);
      await createShims(shimDirectory, 'gcc', ...names);
    });

    test('leave the list of a loop alone', async () => {
      const script = `for n in a b c d; do echo "int $n;" >loop-$n.c; done
        ls loop-*.c | while read f; do gcc -c $f; done; echo loop-*.o`;
      const { stdout } = await runFromH1(shimDirectory, ['sh', '-c', script]);
      expect(stdout).toBe('loop-a.o loop-b.o loop-c.o loop-d.o\n');
    });

    test.each([
      ['arm-none-eabi-g++-12 -c a.c', 'left: input'],
      ['arm-none-eabi-g++-12 -E -o - a.c', 'left: input'],
      ['arm-none-eabi-g++-12 @plain.rsp', 'left: input'],
      ['arm-none-eabi-g++-12 -x c -', 'input\nleft: '],
      ['arm-none-eabi-g++-12 -Wl,-T,/dev/stdin', 'input\nleft: '],
      ['arm-none-eabi-g++-12 @/dev/fd/0', 'input\nleft: '],
      ['arm-none-eabi-g++-12 @stdin.rsp', 'input\nleft: '],
      ['arm-none-eabi-g++-12 link.c', 'input\nleft: '],
      ['filter', 'input\nleft: '],
    ])('pass it on only if it may be read: %s', async (command, expected) => {
      const script = `echo input | { ${command}; echo "left: $(cat)"; }`;
      const { stdout } = await runFromH1(shimDirectory, ['sh', '-c', script]);
      expect(stdout).toBe(`${expected}\n`);
    });
  });

  test('report a missing compiler and reject invalid arguments', async () => {
    await createShims(shimDirectory, 'no-such-cc');
    expect(await runFromH1(shimDirectory, ['no-such-cc'])).toMatchObject({
      status: 127,
      stderr: `dsh: no other no-such-cc in PATH: expected the real compiler after ${shimDirectory}\n`,
    });
    expect(await createShims('')).toMatchObject({ status: 2 });
    expect(await createShims(shimDirectory, 'a/b')).toMatchObject({ status: 2 });
  });
});
