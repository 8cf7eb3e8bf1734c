/** Tests the remote shell command line that starts dshexec on a node. */
import { spawnSync } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  mkdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { type SshTarget, sshArgv } from '../../../../src/agent/transport/ssh.ts';
import { remoteProgramCommand } from '../../../../src/core/text/remote-programs.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

function target(remoteShell: readonly string[]): SshTarget {
  return { destination: 'user@h2', remoteShell, environment: {} };
}

test('the batch mode options of ssh follow the options that the user gave', () => {
  const argv = sshArgv(target(['/usr/bin/ssh', '-p', '2222']), 'serve');
  expect(argv.slice(0, 5)).toEqual(['/usr/bin/ssh', '-p', '2222', '-T', '-oBatchMode=yes']);
  expect(argv.slice(-2)).toEqual(['user@h2', 'serve']);
});

test('programs in /tmp are not run through a symbolic link', { tags: ['root'] }, () => {
  // This user has no directory in /tmp yet. A symbolic link in its place must not be followed,
  // because another user could redirect the link just before the program starts.
  const uid = 54_322;
  const privateDirectory = `/tmp/dsh-${uid}`;
  const directory = createTemporaryDirectory();
  const run = (): string => {
    const command = remoteProgramCommand('dshexec');
    return spawnSync('sh', ['-c', command], { uid, encoding: 'utf8', env: { PATH: '/bin' } })
      .stdout;
  };
  mkdirSync(`${directory}/bin`);
  writeFileSync(`${directory}/bin/dshexec`, '#!/bin/sh\necho ran', { mode: 0o755 });
  chownSync(directory, uid, uid);
  chmodSync(directory, 0o700);
  symlinkSync(directory, privateDirectory);
  onTestFinished(() => rmSync(privateDirectory, { recursive: true }));
  expect(run()).toBe('');
  rmSync(privateDirectory);
  renameSync(directory, privateDirectory);
  expect(run()).toBe('ran\n');
});

test('ssh is the default', () => {
  expect(sshArgv(target([]), 'serve')).toEqual(sshArgv(target(['ssh']), 'serve'));
});

test('another remote shell is invoked like rsh', () => {
  const argv = sshArgv(target(['rsh', '-l', 'me']), 'serve');
  expect(argv).toEqual(['rsh', '-l', 'me', 'user@h2', 'serve']);
});

test('a node of a Slurm job is reached with srun, regardless of the remote shell', () => {
  const slurmTarget = {
    ...target(['ssh']),
    destination: 'slurm:17@node4',
  };
  const argv = sshArgv(slurmTarget, 'serve');
  expect(argv.slice(3, 6)).toEqual(['srun', '--jobid=17', '--nodelist=node4']);
  expect(argv.slice(-3)).toEqual(['sh', '-c', 'serve']);
});

test.each(['-oProxyCommand=reboot', ''])('%j is rejected as a destination', (destination) => {
  expect(() => sshArgv({ ...target([]), destination }, 'serve')).toThrow('expected a host');
});
