/** Tests when an idle agent exits. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { afterEach, expect, test, vi } from 'vitest';
import { createLifetime, createObsolescenceCheck } from '../../../src/agent/lifetime.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

/** The tests themselves may run in a sandbox, so they provide the mount table of process 1. */
const SAME_MOUNTS = '/proc/self/mountinfo';
const MINUTE_MS = 60_000;
const directory = createTemporaryDirectory();
afterEach(() => void vi.unstubAllEnvs());

/** Returns the idle minutes after which the agent exits. */
async function measureLifetime(setting: string | undefined, obsoleteFromMinute = Infinity) {
  let minute = 0;
  const lifetime = createLifetime(setting, async () => minute >= obsoleteFromMinute);
  for (; !lifetime.isOver(minute * MINUTE_MS, true); minute += 1) await Promise.resolve();
  return minute;
}

test('an agent with channels stays for ten hours, unless it is obsolete', async () => {
  expect(await measureLifetime(undefined)).toBe(600);
  expect(await measureLifetime('invalid')).toBe(600);
  expect(await measureLifetime(undefined, 0)).toBe(11);
  expect(await measureLifetime(undefined, 95)).toBe(101);
  expect(await measureLifetime('7200', 0)).toBe(120);
});

function setLoginState(state: string): void {
  writeFileSync(`${directory}/loginctl`, `#!/bin/sh\necho State=${state}`, { mode: 0o755 });
  vi.stubEnv('PATH', directory);
}

test('an agent is obsolete after an upgrade', async () => {
  setLoginState('active');
  const [oldVersion, newVersion] = ['0', '1'].map((digit) => {
    const path = `${directory}/dsh-${digit.repeat(12)}`;
    mkdirSync(`${path}/dist`, { recursive: true });
    writeFileSync(`${path}/dist/digest`, digit);
    return path;
  });
  symlinkSync(oldVersion!, `${directory}/dsh`);
  const isObsolete = createObsolescenceCheck(`${oldVersion}/dist/agent.cjs`, SAME_MOUNTS);
  expect(await isObsolete()).toBe(false);
  rmSync(`${directory}/dsh`);
  symlinkSync(newVersion!, `${directory}/dsh`);
  expect(await isObsolete()).toBe(true);
});

test('an agent is obsolete after the last logout, and in a sandbox', async () => {
  const isObsolete = createObsolescenceCheck('', SAME_MOUNTS);
  setLoginState('closing');
  expect(await isObsolete()).toBe(true);
  rmSync(`${directory}/loginctl`);
  expect(await isObsolete()).toBe(false);
  expect(await createObsolescenceCheck('', import.meta.filename)()).toBe(true);
});
