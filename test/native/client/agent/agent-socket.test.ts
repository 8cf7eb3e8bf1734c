/** The user's own directory for the agent's socket: nobody else can put a file there, or a link in its place. */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PROTOCOL_VERSION } from '../../../../src/core/wire/frame.ts';
import { withRuntime } from '../../../fixtures/build-client.ts';
import { prepareClient, priorityMark } from '../client.ts';

const dsh = await prepareClient();
const client = withRuntime(dsh.path, 'false');
/** A user without a directory in /tmp. */
const uid = 54_321;
const fallback = `/tmp/dsh-${uid}`;
const log = `agent-${PROTOCOL_VERSION}.sock${priorityMark}.log`;
let temporary: string;
let login: string;

beforeEach(() => {
  temporary = mkdtempSync(join(dsh.directory, 'user-'));
  login = join(temporary, 'login');
  mkdirSync(login, { mode: 0o700 });
  if (process.getuid!() !== 0) return;
  chownSync(temporary, uid, uid);
  chownSync(login, uid, uid);
});
afterEach(() => rmSync(fallback, { recursive: true, force: true }));

/** The message of dsh. If the directory is accepted, it says that `false` cannot start an agent. */
function call(runtime?: string, umask = '022'): string {
  const options = {
    env: { PATH: process.env['PATH'], XDG_RUNTIME_DIR: runtime },
    encoding: 'utf8',
    // That user may not be able to enter the checkout.
    cwd: '/',
    ...(process.getuid!() === 0 && { uid, gid: uid }),
  } as const;
  const script = `umask ${umask}; exec "$0" true`;
  return spawnSync('/bin/sh', ['-c', script, client], options).stderr;
}

const isGood = 'dsh: the agent did not start: it ended at once\n';

test('lies in the login directory, made private and found again', () => {
  expect(call(login, '0277')).toBe(isGood);
  expect(lstatSync(join(login, 'dsh')).mode & 0o777).toBe(0o700);
  rmSync(join(login, 'dsh', log));
  expect(call(login)).toBe(isGood);
  expect(lstatSync(join(login, 'dsh', log)).isFile()).toBe(true);
});

describe('lies in /tmp where the login directory', { tags: ['root'] }, () => {
  function expectFallback(path?: string): void {
    expect(call(path)).toBe(isGood);
    expect(lstatSync(fallback)).toMatchObject({ uid, mode: 0o40700 });
    expect(lstatSync(join(fallback, log)).isFile()).toBe(true);
    rmSync(fallback, { recursive: true });
  }

  test('is not named', () => expectFallback());

  test('is open to others', () => {
    chmodSync(login, 0o755);
    expectFallback(login);
  });

  test('is a link, a file, relative or missing', () => {
    const link = join(temporary, 'link');
    symlinkSync(login, link);
    const file = join(temporary, 'file');
    writeFileSync(file, '', { mode: 0o700 });
    for (const path of [link, file, 'login', join(temporary, 'none')]) expectFallback(path);
  });

  test('is that of another user', () => {
    chownSync(login, 1, 1);
    expectFallback(login);
  });
});

describe('is refused where', () => {
  const path = (): string => join(login, 'dsh');

  test('a link has been put in its place', () => {
    symlinkSync(temporary, path());
    expect(call(login)).toMatch(/ is not a directory; remove it/);
  });

  test('a file has been put in its place', () => {
    writeFileSync(path(), '');
    expect(call(login)).toContain('is not a directory');
  });

  test('others may enter', () => {
    mkdirSync(path());
    chmodSync(path(), 0o755);
    if (process.getuid!() === 0) chownSync(path(), uid, uid);
    expect(call(login)).toBe(
      `dsh: ${path()} has mode 0755; expected 0700: check its contents, then chmod 700 ${path()}\n`,
    );
  });

  test('it belongs to somebody else', { tags: ['root'] }, () => {
    mkdirSync(path(), { mode: 0o700 });
    expect(call(login)).toMatch(/ belongs to user 0, not to you \(54321\); remove it/);
  });
});
