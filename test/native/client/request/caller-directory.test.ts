/** The directory in which dsh is called, where a command cannot run in it. */
import { chmodSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { ending, prepareClient } from '../client.ts';
import { unprivileged } from '../../../fixtures/temporary-directory.ts';

describe('the current directory', async () => {
  const scene = await prepareClient();
  // Also a user without rights is to use it.
  chmodSync(scene.directory, 0o777);

  test('may not be entered', { tags: ['root'] }, async () => {
    const cwd = join(scene.directory, 'closed');
    mkdirSync(cwd, { mode: 0o700 });
    expect(await ending(scene.shell('exec $DSH id', { cwd, ...unprivileged }))).toMatchObject({
      status: 125,
      stderr: `dsh: cannot enter the current directory, ${cwd}: Permission denied; change to another one\n`,
    });
  });

  test('was removed', async () => {
    const script = 'mkdir gone; cd gone; rmdir ../gone; exec $DSH id';
    expect(await ending(scene.shell(script))).toMatchObject({
      status: 125,
      stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
    });
  });

  const ofMounts = ['--map-root-user', '--mount'];
  // Its path would be `/`, and there is one everywhere.
  test('was unmounted', { tags: ['user-namespaces'] }, async () => {
    const script = `mkdir lost; unshare ${ofMounts.join(' ')} sh -c '
      mount -n -t tmpfs none lost; cd lost; umount -n --lazy ../lost; exec $DSH id'`;
    expect(await ending(scene.shell(script))).toMatchObject({
      status: 125,
      stderr: 'dsh: the current directory was removed or unmounted; change to another one\n',
    });
  });
});
