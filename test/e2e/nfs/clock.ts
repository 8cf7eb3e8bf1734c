/** Clocks that differ mislead make: on NFS the file server's clock matters, elsewhere those of the nodes. */
import { expect, test } from 'vitest';
import type { CommandResult } from '../../../tools/lab/run-command.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import type { Hosts } from './fixtures/hosts.ts';

export function testClocks({ lab }: Hosts): void {
  const run = (line: string): Promise<CommandResult> => lab().runFrom('h1', ['sh', '-c', line]);

  test('is told once in a session, and only if it stamps files', async () => {
    await run('date -s "+30 seconds"');
    const { status, stderr } = await run('dsh -H h2 touch a; dsh -H h2 touch b');
    expect(status).toBe(0);
    expect(stderr).toMatch(
      /^dsh: the clock of the file server is [23]\ds behind this one's; .*\n$/,
    );
    expect(await run('dsh -q -H h2 touch a')).toMatchObject({ status: 0, stderr: '' });

    const warning = /^dsh: the clock of h2 is [23]\ds behind this one's; .*\n$/;
    await waitUntil('a warning where nodes stamp', async () =>
      warning.test((await run('cd /; dsh -H h2 true')).stderr),
    );
    expect(await run('dsh -H h2 true')).toMatchObject({ status: 0, stderr: '' });
  });
}
