/** `dshexec LOCK MASK COMMAND`, by each shell that may be /bin/sh. */
import { type ChildProcess, type SpawnOptions, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, expect, test } from 'vitest';
import { createLifeline } from '../fixtures/liveness-pipe.ts';
import { createTemporaryFolder } from '../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();

function createLock(): string {
  const lock = join(mkdtempSync(join(folder, 'lock-')), 'LOCK');
  writeFileSync(lock, '');
  return lock;
}

/** PATH with a `sleep` that runs this text instead. */
function pathWithSleep(script: string): NodeJS.ProcessEnv {
  const bin = mkdtempSync(join(folder, 'bin-'));
  writeFileSync(join(bin, 'sleep'), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  return { PATH: `${bin}:${process.env['PATH']}` };
}

async function endOf(child: ChildProcess): Promise<readonly [number, string, string]> {
  child.stdin!.on('error', () => {});
  child.stdin!.end('input');
  const output = Promise.all([text(child.stdout!), text(child.stderr!)]);
  const [status] = (await once(child, 'close')) as [number];
  return [status, ...(await output)];
}

describe.each([['dash'], ['bash --posix']])('%s', (shell) => {
  function start(words: readonly string[], options: SpawnOptions = {}): ChildProcess {
    const [program, ...own] = [...shell.split(' '), resolve('bin/dshexec')];
    return spawn(program, [...own, ...words], options);
  }

  test.each([
    ['cat; printf "<%s>" "$@" >&2; exit 7', [7, 'input', "<><it's><$HOME>"]],
    ['pwd; umask; echo "$KEPT"', [0, '@\n0027\nyes\n', '']],
    ['kill -KILL $$', [137, '', '']],
    ['kill -INT $$', [130, '', '']],
    ['exec /no/such', [127, '', expect.stringContaining('/no/such')]],
  ])('%s', async (script, expected) => {
    const lock = createLock();
    const words = [lock, '27', 'sh', '-c', script, 'sh', '', "it's", '$HOME'];
    const end = await endOf(start(words, { env: { ...process.env, KEPT: 'yes' } }));
    const [status, stdout, stderr] = end;
    expect([status, stdout.replace(join(lock, '..'), '@'), stderr]).toEqual(expected);
    expect(existsSync(lock)).toBe(false);
  });

  test('waits for the lock', async () => {
    const lock = createLock();
    rmSync(lock);
    // While the command reads the lock, dshexec watches it and sleeps again.
    const env = pathWithSleep(`[ -e "${lock}" ] && exec /bin/sleep "$@"; echo late >"${lock}"`);
    expect(await endOf(start([lock, '22', 'cat', lock], { env }))).toEqual([0, 'late\n', '']);
  });

  test('names a lock that does not appear', async () => {
    const lock = join(folder, 'never');
    const end = await endOf(start([lock, '22', 'echo', 'ran'], { env: pathWithSleep('') }));
    const message = `${lock} did not appear within 30 s: expected a directory that this node shares`;
    expect(end).toEqual([125, '', `dshexec: ${message}\n`]);
  });

  test('ends the command and its children if the lock is removed', async () => {
    const lock = createLock();
    const lifeline = createLifeline(folder);
    const script = `trap '' TERM; sleep 1000 >${lifeline.path} & wait`;
    const child = start([lock, '22', 'sh', '-c', script]);
    await lifeline.opened;
    rmSync(lock);
    expect((await endOf(child))[0]).toBe(137);
    await lifeline.closed;
  });

  test.each([[], ['-z', '22', 'true'], ['LOCK', '22', 'true'], ['/LOCK', '22'], ['--serve', 'x']])(
    'refuses %j %j %j',
    async (...words) => {
      const usage = 'LOCK MASK COMMAND [ARG...] with the whole path of LOCK';
      const message = `dshexec: expected --serve, --version, or ${usage}; see dshexec --help\n`;
      expect(await endOf(start(words))).toEqual([125, '', message]);
    },
  );
});
