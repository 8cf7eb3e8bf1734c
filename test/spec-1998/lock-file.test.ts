/**
 * Tests the lock file protocol of `dshexec LOCK MASK COMMAND` under each shell that may be /bin/sh.
 */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { createLivenessPipe } from '../fixtures/liveness-pipe.ts';
import { createTemporaryDirectory } from '../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

function createLock(): string {
  const lock = join(mkdtempSync(join(directory, 'lock-')), 'LOCK');
  writeFileSync(lock, '');
  return lock;
}

/** Returns an environment whose PATH has a fake `sleep` that runs `script`. */
function pathWithSleep(script: string): NodeJS.ProcessEnv {
  const bin = mkdtempSync(join(directory, 'bin-'));
  writeFileSync(join(bin, 'sleep'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH: `${bin}:${process.env['PATH']}` };
}

async function collectResult(child: ChildProcess): Promise<readonly [number, string, string]> {
  child.stdin!.on('error', () => {});
  child.stdin!.end('input');
  const output = Promise.all([text(child.stdout!), text(child.stderr!)]);
  const [status] = (await once(child, 'close')) as [number];
  return [status, ...(await output)];
}

describe.each([['dash'], ['bash --posix']])('%s', (shell) => {
  function start(args: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const [program, ...shellArgs] = [...shell.split(' '), resolve('bin/dshexec')];
    return spawn(program, [...shellArgs, ...args], options);
  }

  test.each([
    ['cat; printf "<%s>" "$@" >&2; exit 7', [7, 'input', "<><it's><$HOME>"]],
    ['pwd; umask; echo "$INHERITED"', [0, '@\n0027\nyes\n', '']],
    ['kill -KILL $$', [137, '', '']],
    ['kill -INT $$', [130, '', '']],
    ['exec /no/such', [127, '', expect.stringContaining('/no/such')]],
  ])('%s', async (script, expected) => {
    const lock = createLock();
    const args = [lock, '27', 'sh', '-c', script, 'sh', '', "it's", '$HOME'];
    const result = await collectResult(start(args, { env: { ...process.env, INHERITED: 'yes' } }));
    const [status, stdout, stderr] = result;
    expect([status, stdout.replace(join(lock, '..'), '@'), stderr]).toEqual(expected);
    expect(existsSync(lock)).toBe(false);
  });

  test('waits for the lock file to appear', async () => {
    const lock = createLock();
    rmSync(lock);
    // While the command runs, dshexec polls the lock file and calls sleep again.
    const env = pathWithSleep(`[ -e "${lock}" ] && exec /bin/sleep "$@"; echo late >"${lock}"`);
    expect(await collectResult(start([lock, '22', 'cat', lock], { env }))).toEqual([
      0,
      'late\n',
      '',
    ]);
  });

  test('reports a lock file that does not appear', async () => {
    const lock = join(directory, 'never');
    const result = await collectResult(
      start([lock, '22', 'echo', 'ran'], { env: pathWithSleep('') }),
    );
    const message = `${lock} did not appear within 30 s: the directory must be on a shared filesystem`;
    expect(result).toEqual([125, '', `dshexec: ${message}\n`]);
  });

  test('kills the command and its children if the lock file is removed', async () => {
    const lock = createLock();
    const livenessPipe = createLivenessPipe(directory);
    const script = `trap '' TERM; sleep 1000 >${livenessPipe.path} & wait`;
    const child = start([lock, '22', 'sh', '-c', script]);
    await livenessPipe.opened;
    rmSync(lock);
    expect((await collectResult(child))[0]).toBe(137);
    await livenessPipe.closed;
  });

  test.each([[], ['-z', '22', 'true'], ['LOCK', '22', 'true'], ['/LOCK', '22'], ['--serve', 'x']])(
    'rejects the arguments %j %j %j',
    async (...args) => {
      const usage = 'LOCK MASK COMMAND [ARG...], where LOCK is an absolute path';
      const message = `dshexec: expected --serve, --version, or ${usage}; see dshexec --help\n`;
      expect(await collectResult(start(args))).toEqual([125, '', message]);
    },
  );
});
