/** Tests how long a login's process stays, which decides how long sshd relays its input. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { findNativeProgram } from '../program.ts';

const runner = `${createTemporaryDirectory()}/runner`;

test('a login whose output is closed stays until its input ends', async () => {
  writeFileSync(runner, '#!/bin/sh\nexec cat >/dev/null\n', { mode: 0o755 });
  const id = randomBytes(16).toString('hex');
  const login = spawn(findNativeProgram('dsh-transport'), ['start', id, runner]);
  const exited = once(login, 'exit');
  await once(login.stdout, 'data');
  login.stdout.destroy();
  expect(await Promise.race([exited, sleep(300, 'running')])).toBe('running');
  login.stdin.end();
  expect(await exited).toEqual([0, null]);
});
