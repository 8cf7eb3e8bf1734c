/**
 * NFS tests for clock skew, which misleads make. On NFS the file server's clock sets the
 * timestamps; elsewhere the nodes' clocks do.
 */
import { expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { Hosts } from './fixtures/hosts.ts';

/** Registers the clock skew tests. They change the clock of h1, so they must run last. */
export function testClocks({ lab }: Hosts): void {
  const run = (line: string): Promise<CommandResult> => lab().runFrom('h1', ['sh', '-c', line]);

  test('is reported once per session, and only for the clock that sets file timestamps', async () => {
    await run('date -s "+30 seconds"');
    const { status, stderr } = await run('dsh -H h2 touch a; dsh -H h2 touch b');
    expect(status).toBe(0);
    expect(stderr).toMatch(
      /^dsh: the clock of the NFS server is [23]\ds behind the local clock; .*\n$/,
    );
    expect(await run('dsh -q -H h2 touch a')).toMatchObject({ status: 0, stderr: '' });

    const warning = /^dsh: the clock of h2 is [23]\ds behind the local clock; .*\n$/;
    await waitUntil('a warning about the clock of h2', async () =>
      warning.test((await run('cd /; dsh -H h2 true')).stderr),
    );
    expect(await run('dsh -H h2 true')).toMatchObject({ status: 0, stderr: '' });
  });
}
