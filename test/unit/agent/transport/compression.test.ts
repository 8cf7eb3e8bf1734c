/** Tests when ssh is told to compress. */
import { writeFileSync } from 'node:fs';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { createCompressionPolicy } from '../../../../src/agent/transport/compression.ts';
import type { SshTarget } from '../../../../src/agent/transport/ssh.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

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
    const target = await createCompressionPolicy(1).apply(createTarget(overrides, ...options));
    expect(target.remoteShell.includes('-oCompression=yes')).toBe(isExpected);
  });

  test('ends when the link has carried more than 100 Mbit/s', async () => {
    // This process plays both parts, so half of what it writes counts as traffic on the link.
    const policy = createCompressionPolicy(process.pid);
    const target = createTarget({});
    await policy.apply(target);
    vi.useFakeTimers();
    const results = [0, 12, 20, 20].map((megabytes) => {
      writeFileSync('/dev/null', Buffer.alloc(2 * megabytes * 1e6));
      vi.advanceTimersByTime(1000);
      return policy.detectFastLink(process.pid);
    });
    expect(results).toEqual([false, false, true, false]);
    expect(await policy.apply(target)).toBe(target);
  });
});
