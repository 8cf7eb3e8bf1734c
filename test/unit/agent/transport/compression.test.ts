/** Tests when ssh is told to compress. */
import { writeFileSync } from 'node:fs';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { createCompressionPolicy } from '../../../../src/agent/transport/compression.ts';
import type { SshTarget } from '../../../../src/agent/transport/ssh.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const [LOCAL_END_PID, SSH_PID] = [0, 1];
const directory = createTemporaryDirectory();
afterEach(() => void vi.useRealTimers());

function createTarget(overrides: Partial<SshTarget>, ...options: string[]): SshTarget {
  writeFileSync(`${directory}/config`, 'Host plain\nCompression no\n', { mode: 0o600 });
  const remoteShell = ['ssh', '-F', `${directory}/config`, ...options];
  return { destination: 'h2', remoteShell, environment: process.env, rttMs: 30, ...overrides };
}

describe('compression', { tags: ['openssh-client'] }, () => {
  test.for<[string, Partial<SshTarget>, string[], boolean]>([
    ['is on for a distant node', {}, [], true],
    ['is off for a nearby node', { rttMs: 0.3 }, [], false],
    ['is off if ssh_config says so', { destination: 'plain' }, [], false],
    ['is off if an option says so', {}, ['-o', 'Compression=no'], false],
    ['is off for another remote shell', { remoteShell: ['rsh'] }, [], false],
  ])('%s', async ([, overrides, options, isExpected]) => {
    const target = await createCompressionPolicy(LOCAL_END_PID).apply(
      createTarget(overrides, ...options),
    );
    expect(target.remoteShell.includes('-oCompression=yes')).toBe(isExpected);
  });

  /** Returns a function that simulates traffic, and tells whether ssh then compresses. */
  async function startTraffic() {
    const ioMegabytes = [0, 0];
    const policy = createCompressionPolicy(LOCAL_END_PID, (pid) => ioMegabytes[pid]! * 1e6);
    let target = await policy.apply(createTarget({}));
    vi.useFakeTimers();
    policy.review(SSH_PID);
    return async (seconds: number, payloadMegabytes: number, wireMegabytes: number) => {
      ioMegabytes[LOCAL_END_PID]! += 2 * payloadMegabytes;
      ioMegabytes[SSH_PID]! += payloadMegabytes + wireMegabytes;
      vi.advanceTimersByTime(seconds * 1000);
      if (policy.review(SSH_PID)) target = await policy.apply(createTarget({}));
      return target.remoteShell.includes('-oCompression=yes');
    };
  }

  test('pauses during a bulk transfer that it cannot shrink', async () => {
    const transfer = await startTraffic();
    expect(await transfer(1, 2, 2), 'a slow link').toBe(true);
    expect(await transfer(1, 40, 12), 'text').toBe(true);
    expect(await transfer(1, 6, 6)).toBe(false);
    expect(await transfer(100, 1200, 1200)).toBe(false);
    expect(await transfer(100, 0, 0)).toBe(true);
  });

  test('ends when the link has carried more than 100 Mbit/s', async () => {
    const transfer = await startTraffic();
    expect(await transfer(1, 40, 20)).toBe(false);
    expect(await transfer(1000, 0, 0)).toBe(false);
  });
});
