/** Tests the command lines of `dshexec` and the runner, and the runner's protocol errors. */
import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { machine } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { ForwardingError } from '../../../src/core/wire/forwarding-error.ts';
import { PROTOCOL_VERSION } from '../../../src/core/wire/frame.ts';
import { encodeFrame } from '../../../src/core/wire/frame-codec.ts';
import { copyRunner, nativeRunner } from '../program.ts';
import { startRunner, toBytes } from '../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const tempDirectory = createTemporaryDirectory();
const script = join(tempDirectory, 'links/dshexec');

const programs = join(tempDirectory, 'dist', machine());

// Create an installation with bin/dshexec and dist/ARCH/dshexec-serve, and a symlink to
// bin/dshexec.
beforeAll(() => {
  mkdirSync(programs, { recursive: true });
  copyRunner(programs);
  mkdirSync(join(tempDirectory, 'bin'));
  mkdirSync(join(tempDirectory, 'links'));
  copyFileSync('bin/dshexec', join(tempDirectory, 'bin/dshexec'));
  chmodSync(join(tempDirectory, 'bin/dshexec'), 0o755);
  symlinkSync('../bin/dshexec', script);
});

function run(argv: readonly string[]) {
  const { status, stdout, stderr } = spawnSync(script, argv, { encoding: 'utf8', input: '' });
  return { status, stdout, stderr };
}

const hello = Buffer.from(
  encodeFrame(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 }),
).toString();

describe('dshexec', () => {
  it('prints the version for --version', () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
    expect(run(['--version'])).toEqual({ status: 0, stdout: `dshexec ${version}\n`, stderr: '' });
  });

  it('sends HELLO for --serve, and exits at the end of its input', () => {
    const { status, stdout, stderr } = run(['--serve']);
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toBe(hello);
  });

  it('prints a one-line error if the runner is missing', () => {
    const runner = join(programs, 'dshexec-serve');
    rmSync(runner);
    expect(run(['--serve'])).toEqual({
      status: 127,
      stdout: '',
      stderr: `dshexec: cannot find ${runner}: reinstall dsh\n`,
    });
    copyRunner(programs);
  });

  it('tells the agent in a field that dsh-files is missing', () => {
    const { status, stderr } = run(['--files', '1000', '1000']);
    expect(status).toBe(127);
    expect(new ForwardingError(stderr.trimEnd())).toMatchObject({
      isNotInstalled: true,
      message: `dshexec: cannot find ${programs}/dsh-files: reinstall dsh`,
    });
  });
});

describe('the runner', () => {
  function serve(argv: readonly string[], input: Uint8Array) {
    const options = { encoding: 'utf8', input } as const;
    const { status, stdout, stderr } = spawnSync(nativeRunner, argv, options);
    return { status, stdout, stderr };
  }

  it('prints the version for --version', () => {
    const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
    const { status, stdout } = serve(['--version'], Buffer.alloc(0));
    expect({ status, stdout }).toEqual({ status: 0, stdout: `dshexec ${version}\n` });
  });

  it('sends HELLO, and exits at the end of its input', () => {
    const { status, stdout, stderr } = serve(['--serve'], Buffer.alloc(0));
    expect({ status, stderr }).toEqual({ status: 0, stderr: '' });
    expect(stdout).toBe(hello);
  });

  it.each([[[]], [['--serve', 'x']], [['more']]])('prints a usage error for %j', (argv) => {
    expect(serve(argv, Buffer.alloc(0))).toEqual({
      status: 125,
      stdout: '',
      stderr: 'dshexec: expected --serve or --version\n',
    });
  });

  it('rejects an agent with a different protocol version', async () => {
    const runner = await startRunner(nativeRunner);
    runner.channel.send({ type: 'hello', version: 99, capabilities: 0 });
    expect(await runner.exited).toEqual({
      status: 125,
      stderr: 'dshexec: protocol error: the agent speaks version 99, expected 19\n',
    });
  });

  it('rejects a job number that is already in use', async () => {
    const runner = await startRunner(nativeRunner);
    const job = runner.start({ arguments: toBytes('cat') });
    job.send({ type: 'start', fields: new Uint8Array(0) });
    expect(await runner.exited).toEqual({
      status: 125,
      stderr: 'dshexec: protocol error: job 1 was started twice\n',
    });
  });

  it.each([
    [
      'an oversized frame',
      'ffffffff ffffffff ff',
      'frame of 4294967295 bytes; at most 8388608 are allowed',
    ],
    ['a truncated frame', '00000003 00000000 01 000000', 'malformed hello frame of 3 bytes'],
    ['an unknown stream', '00000001 00000001 0d fe', 'malformed broken frame of 1 bytes'],
    ['an unknown reason', '00000001 00000001 07 00', 'malformed failed frame of 1 bytes'],
  ])('reports a protocol error for %s', (__, hex, reason) => {
    const { status, stderr } = serve(['--serve'], Buffer.from(hex.replaceAll(' ', ''), 'hex'));
    expect({ status, stderr }).toEqual({
      status: 125,
      stderr: `dshexec: protocol error: ${reason}\n`,
    });
  });
});
