/** Tests how the runner enters a command's working directory and finds its program. */
import { chmodSync, mkdirSync, symlinkSync, writeFileSync } from 'node:fs';
import { hostname } from 'node:os';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import type { FailureReason } from '../../../../src/core/outcome.ts';
import type { BaseCommand } from '../../../fixtures/wire/command-codec.ts';
import { copyRunner } from '../../program.ts';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory, unprivileged } from '../../../fixtures/temporary-directory.ts';

const tempDirectory = createTemporaryDirectory();
const file = join(tempDirectory, 'file');
const inaccessibleDirectory = join(tempDirectory, 'closed');
let runner: TestRunner;

beforeAll(async () => {
  writeFileSync(file, 'no program');
  mkdirSync(inaccessibleDirectory);
  chmodSync(inaccessibleDirectory, 0);
  mkdirSync(join(tempDirectory, 'a', 'tool'), { recursive: true });
  mkdirSync(join(tempDirectory, 'b'));
  writeProgram('b/tool', '#!/bin/sh\necho "b $0"\n');
  writeProgram('plain', 'echo "plain $0 $1"\n');
  writeProgram('orphan', '#!/no/such/interpreter\n');
  symlinkSync('nowhere', join(tempDirectory, 'dangling'));
  runner = await startRunner(copyRunner(tempDirectory), unprivileged);
  return () => runner.link.destroy();
});

function writeProgram(name: string, text: string): void {
  writeFileSync(join(tempDirectory, name), text, { mode: 0o755 });
}

function command(
  argv: readonly string[],
  changes: Partial<BaseCommand> = {},
): Partial<BaseCommand> {
  return { arguments: toBytes(...argv), directory: Buffer.from(tempDirectory), ...changes };
}

function commandInPath(name: string, path: string): Partial<BaseCommand> {
  return command([name], { environment: toBytes(`PATH=${path}`) });
}

const hint = 'share that directory';

describe('a command that cannot start reports why', () => {
  const cases: readonly [string, Partial<BaseCommand>, FailureReason, string][] = [
    [
      'its directory is missing',
      { directory: Buffer.from('/no/such') },
      'no-directory',
      `cannot enter /no/such on ${hostname()}: No such file or directory; ${hint}`,
    ],
    [
      'its directory is a file',
      { directory: Buffer.from(file) },
      'no-directory',
      `cannot enter ${file} on ${hostname()}: Not a directory; ${hint}`,
    ],
    [
      'its directory is not accessible',
      { directory: Buffer.from(inaccessibleDirectory) },
      'no-directory',
      `cannot enter ${inaccessibleDirectory} on ${hostname()}: Permission denied; ${hint}`,
    ],
    ['no such program', command(['no-such']), 'not-found', 'no-such: command not found'],
    ['an empty name', command(['']), 'not-found', ': command not found'],
    ['no such path', command(['./no-such']), 'not-found', './no-such: No such file or directory'],
    [
      'a dangling symlink',
      command(['./dangling']),
      'not-found',
      './dangling: No such file or directory',
    ],
    [
      'a script without its interpreter',
      command(['./orphan']),
      'not-found',
      './orphan: cannot execute: required file not found',
    ],
    [
      'a file without execute permission',
      command(['./file']),
      'not-executable',
      './file: Permission denied',
    ],
    [
      'a file without execute permission in PATH',
      commandInPath('file', tempDirectory),
      'not-executable',
      'file: Permission denied',
    ],
    ['a directory', command(['/tmp']), 'not-executable', '/tmp: Is a directory'],
    [
      'an argument list that is too long',
      command(['true', 'x'.repeat(200_000)]),
      'not-executable',
      'true: Argument list too long',
    ],
    [
      'a NUL in an argument',
      command(['true', 'a\0b']),
      'bad-request',
      'an argument with a NUL byte',
    ],
    ['no arguments', command([]), 'bad-request', 'a command without arguments'],
    [
      'a relative directory',
      { directory: Buffer.from('tmp') },
      'bad-request',
      'a command whose directory is not an absolute path',
    ],
  ];

  it.each(cases)('%s', async (_, overrides, reason, message) => {
    const job = runner.start(overrides);
    await job.finalFrame();
    expect(job.frames).toEqual([{ type: 'failed', reason, message }]);
  });
});

describe('a program is found as by execvp(3)', () => {
  const cases: readonly [string, Partial<BaseCommand>, string][] = [
    [
      'skipping a directory of the same name',
      commandInPath('tool', `${tempDirectory}/a:${tempDirectory}/b`),
      `b ${tempDirectory}/b/tool`,
    ],
    ['in a relative element of PATH', commandInPath('tool', 'a:b'), 'b b/tool'],
    [
      'in the working directory, for an empty element of PATH',
      commandInPath('plain', '/no/such:'),
      'plain plain ',
    ],
    ['by a path relative to the working directory', command(['b/tool']), 'b b/tool'],
    ['as a /bin/sh script if it lacks #!', command(['./plain', 'word']), 'plain ./plain word'],
    ['without a PATH', command(['echo', 'found'], { environment: [] }), 'found'],
  ];

  it.each(cases)('%s', async (_, overrides, output) => {
    const job = runner.start(overrides);
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe(`${output}\n`);
  });
});
