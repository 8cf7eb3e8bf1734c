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
import { type SshTarget, sshWords } from '../../../../src/agent/transport/ssh.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';

function target(remoteShell: readonly string[], environment = {}): SshTarget {
  return { destination: 'user@h2', remoteShell, environment };
}

test('ssh is made to ask nothing, after the options that the user gave', () => {
  const words = sshWords(target(['/usr/bin/ssh', '-p', '2222']), 'serve');
  expect(words.slice(0, 5)).toEqual(['/usr/bin/ssh', '-p', '2222', '-T', '-oBatchMode=yes']);
  const command = words.at(-1)!;
  expect(words.at(-2)).toBe('user@h2');
  expect(command).toMatch(/^sh -c '.*\.local\/bin.*dshexec "\$@"' sh --serve$/);
});

test('programs in /tmp are not reached by a link', { tags: ['root'] }, () => {
  // A user without a directory in /tmp. Others could turn a link elsewhere before the program starts.
  const uid = 54_322;
  const own = `/tmp/dsh-${uid}`;
  const folder = createTemporaryFolder();
  const run = (): string => {
    const command = sshWords(target([]), 'serve').at(-1)!;
    return spawnSync('sh', ['-c', command], { uid, encoding: 'utf8', env: { PATH: '/bin' } })
      .stdout;
  };
  mkdirSync(`${folder}/bin`);
  writeFileSync(`${folder}/bin/dshexec`, '#!/bin/sh\necho ran', { mode: 0o755 });
  chownSync(folder, uid, uid);
  chmodSync(folder, 0o700);
  symlinkSync(folder, own);
  onTestFinished(() => rmSync(own, { recursive: true }));
  expect(run()).toBe('');
  rmSync(own);
  renameSync(folder, own);
  expect(run()).toBe('ran\n');
});

test('ssh is the default', () => {
  expect(sshWords(target([]), 'serve')).toEqual(sshWords(target(['ssh']), 'serve'));
});

test('another remote shell is called as rsh is', () => {
  const words = sshWords(target(['rsh', '-l', 'me'], { DSH_EXEC: '/opt/dshexec' }), 'serve');
  expect(words).toEqual(['rsh', '-l', 'me', 'user@h2', '/opt/dshexec --serve']);
});

test('a node of a job in Slurm is reached by a step of the job, whatever the remote shell is', () => {
  const ofJob = { ...target(['ssh'], { DSH_EXEC: '/opt/dshexec' }), destination: 'slurm:17@node4' };
  const words = sshWords(ofJob, 'serve');
  expect(words.slice(0, 3)).toEqual(['srun', '--jobid=17', '--nodelist=node4']);
  expect(words.slice(-3)).toEqual(['sh', '-c', '/opt/dshexec --serve']);
});

test.each(['-oProxyCommand=reboot', ''])('%j is no destination', (destination) => {
  expect(() => sshWords({ ...target([]), destination }, 'serve')).toThrow('expected a host');
});
