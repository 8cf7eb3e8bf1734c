/** Tests when ssh is told to compress. */
import { writeFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { createCompression } from '../../../../src/agent/transport/compression.ts';
import type { SshTarget } from '../../../../src/agent/transport/ssh.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

function createTarget(overrides: Partial<SshTarget>, ...options: string[]): SshTarget {
  writeFileSync(`${directory}/config`, 'Host plain\nCompression no\n', { mode: 0o600 });
  const remoteShell = ['ssh', '-F', `${directory}/config`, ...options];
  return { destination: 'h2', remoteShell, environment: process.env, rttMs: 30, ...overrides };
}

describe('compression', { tags: ['openssh-client', 'user-name'] }, () => {
  test.for<[string, Partial<SshTarget>, string[], boolean]>([
    ['is on for a distant node', {}, [], true],
    ['is off for a nearby node', { rttMs: 0.3 }, [], false],
    ['is off if ssh_config says so', { destination: 'plain' }, [], false],
    ['is off if an option says so', {}, ['-o', 'Compression=no'], false],
    ['is off for another remote shell', { remoteShell: ['rsh'] }, [], false],
  ])('%s', async ([, overrides, options, isExpected]) => {
    const target = createTarget(overrides, ...options);
    const compression = createCompression(target);
    expect(await compression.isEnabled()).toBe(isExpected);
    // This process has no connection that the kernel could measure.
    expect(await compression.decide(target, process.pid), 'has changed').toBe(false);
  });
});
