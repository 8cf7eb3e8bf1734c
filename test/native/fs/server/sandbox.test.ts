/** Tests what a process can do in the file server's sandbox. */
import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const cwd = createTemporaryDirectory();

test('leaves only file operations', () => {
  const runtime = `${projectDirectory}/native/fs/server/runtime`;
  const sources = [`${import.meta.dirname}/sandbox-probe.c`, `${runtime}/sandbox.c`];
  const includes = [`-I${runtime}`, `-I${projectDirectory}/native/common`];
  execFileSync('cc', ['-D_GNU_SOURCE', ...includes, '-o', 'probe', ...sources], { cwd });
  const [landlock, ...results] = execFileSync('./probe', { cwd }).toString().trim().split('\n');
  expect(results, landlock).toEqual([
    'rename: yes',
    landlock === 'Landlock: yes' ? 'other process: no' : expect.anything(),
    'network socket: no',
    'datagram socket: no',
    'bind: yes',
    'listen: no',
    'connect: no',
    'signal: no',
    'signal owner: no',
    'fork: no',
    'exec: no',
  ]);
});
