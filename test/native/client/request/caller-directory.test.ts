/** Tests the errors for a current directory in which no command can run. */
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { waitForExit, prepareClient } from '../client.ts';
import { unprivileged } from '../../../fixtures/temporary-directory.ts';

describe('dsh fails if the current directory', async () => {
  const dsh = await prepareClient();
  // An unprivileged user must be able to use the directory too.
  chmodSync(dsh.directory, 0o777);

  test('cannot be entered', { tags: ['root'] }, async () => {
    const cwd = join(dsh.directory, 'closed');
    mkdirSync(cwd, { mode: 0o700 });
    expect(await waitForExit(dsh.shell('exec $DSH id', { cwd, ...unprivileged }))).toMatchObject({
      status: 125,
      stderr: `dsh: cannot enter the current directory, ${cwd}: Permission denied; change to another one\n`,
    });
  });

  test('was removed', async () => {
    const script = 'mkdir gone; cd gone; rmdir ../gone; exec $DSH id';
    expect(await waitForExit(dsh.shell(script))).toMatchObject({
      status: 125,
      stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
    });
  });

  const unshareOptions = ['--map-root-user', '--mount'];
  // The kernel reports such a directory as `/`, which exists on every node.
  test('was unmounted', { tags: ['user-namespaces'] }, async () => {
    const script = `mkdir lost; unshare ${unshareOptions.join(' ')} sh -c '
      mount -n -t tmpfs none lost; cd lost; umount -n --lazy ../lost; exec $DSH id'`;
    expect(await waitForExit(dsh.shell(script))).toMatchObject({
      status: 125,
      stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
    });
  });
});
