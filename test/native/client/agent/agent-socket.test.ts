/**
 * Tests the private directory of the agent's socket, which no other user may write to or replace.
 */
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
import { prepareClient, niceSuffix } from '../client.ts';

const dsh = await prepareClient();
const client = withRuntime(dsh.path, 'false');
/** A user who has no directory in /tmp or /var/tmp. */
const uid = 54_321;
const fallback = `/tmp/dsh-${uid}`;
const log = `agent-${PROTOCOL_VERSION}.sock${niceSuffix}.stderr`;
let temporary: string;
let xdgRuntime: string;

beforeEach(() => {
  temporary = mkdtempSync(join(dsh.directory, 'user-'));
  xdgRuntime = join(temporary, 'login');
  mkdirSync(xdgRuntime, { mode: 0o700 });
  if (process.getuid!() !== 0) return;
  chownSync(temporary, uid, uid);
  chownSync(xdgRuntime, uid, uid);
});
afterEach(() => {
  if (process.getuid!() !== 0) return;
  for (const path of [fallback, `/var${fallback}`]) rmSync(path, { recursive: true, force: true });
});

/**
 * Runs dsh and returns its stderr. Even if dsh accepts the directory, no agent starts, because the
 * test has replaced Node.js with /bin/false.
 */
function runClient(runtime?: string, umask = '022'): string {
  const options = {
    env: { PATH: process.env['PATH'], XDG_RUNTIME_DIR: runtime },
    encoding: 'utf8',
    // The test user may not have access to the checkout.
    cwd: '/',
    ...(process.getuid!() === 0 && { uid, gid: uid }),
  } as const;
  const script = `umask ${umask}; exec "$0" true`;
  return spawnSync('/bin/sh', ['-c', script, client], options).stderr;
}

const acceptedMessage = 'dsh: the agent did not start: it exited immediately\n';

test('the directory is created in $XDG_RUNTIME_DIR with mode 0700, and reused', () => {
  expect(runClient(xdgRuntime, '0277')).toBe(acceptedMessage);
  expect(lstatSync(join(xdgRuntime, 'dsh')).mode & 0o777).toBe(0o700);
  rmSync(join(xdgRuntime, 'dsh', log));
  expect(runClient(xdgRuntime)).toBe(acceptedMessage);
  expect(lstatSync(join(xdgRuntime, 'dsh', log)).isFile()).toBe(true);
});

describe('the directory is in /tmp if $XDG_RUNTIME_DIR', { tags: ['root'] }, () => {
  function expectFallback(path?: string): void {
    expect(runClient(path)).toBe(acceptedMessage);
    expect(lstatSync(fallback)).toMatchObject({ uid, mode: 0o40700 });
    expect(lstatSync(join(fallback, log)).isFile()).toBe(true);
    rmSync(fallback, { recursive: true });
  }

  test('is unset', () => expectFallback());

  test('is accessible to other users', () => {
    chmodSync(xdgRuntime, 0o755);
    expectFallback(xdgRuntime);
  });

  test('is a symbolic link, a file, relative or missing', () => {
    const link = join(temporary, 'link');
    symlinkSync(xdgRuntime, link);
    const file = join(temporary, 'file');
    writeFileSync(file, '', { mode: 0o700 });
    for (const path of [link, file, 'login', join(temporary, 'none')]) expectFallback(path);
  });

  test('belongs to another user', () => {
    chownSync(xdgRuntime, 1, 1);
    expectFallback(xdgRuntime);
  });
});

describe('the directory is rejected if', () => {
  const path = (): string => join(xdgRuntime, 'dsh');

  test('it is a symbolic link', () => {
    symlinkSync(temporary, path());
    expect(runClient(xdgRuntime)).toMatch(/ is not a directory; remove it/);
  });

  test('it is a file', () => {
    writeFileSync(path(), '');
    expect(runClient(xdgRuntime)).toContain('is not a directory');
  });

  test('it is accessible to other users', () => {
    mkdirSync(path());
    chmodSync(path(), 0o755);
    if (process.getuid!() === 0) chownSync(path(), uid, uid);
    expect(runClient(xdgRuntime)).toBe(
      `dsh: ${path()} has mode 0755; expected 0700: check its contents, then chmod 700 ${path()}\n`,
    );
  });

  test('it belongs to another user', { tags: ['root'] }, () => {
    mkdirSync(path(), { mode: 0o700 });
    expect(runClient(xdgRuntime)).toMatch(/ belongs to user 0, not to you \(54321\); remove it/);
  });
});
