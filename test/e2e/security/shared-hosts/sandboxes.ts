/** Tests that a caller in a sandbox gets its own files, although an agent is running outside. */
import { expect, test } from 'vitest';
import type { BareHosts } from '../../../fixtures/bare-hosts.ts';

/** Each runs its arguments in ~/real, on which ~/copy is mounted. */
const sandboxes = {
  unshare: `unshare -cm --keep-caps sh -c 'mount --bind copy real && cd real &&
    exec setpriv --inh-caps=-all --ambient-caps=-all "$@"' sh`,
  bubblewrap: 'bwrap --dev-bind / / --bind ~/copy ~/real --chdir ~/real',
};

const prepare = 'mkdir real copy; echo real >real/file; echo copy >copy/file; dsh -q -H h2 true';

/** Defines the tests. */
export default function testSandboxes(hosts: BareHosts): void {
  test.for(Object.entries(sandboxes))(
    'under %s, a command reads and deletes the mounted file',
    async ([, sandbox]) => {
      // In a user namespace, ssh rejects root's configuration, which appears to be nobody's.
      const output = await hosts.check(`${prepare}; export DSH_RSH="ssh -F $HOME/.ssh/config"
        ${sandbox} sh -c 'dsh -q -H h2 cat file; dsh -q -H h2 rm file'
        ls copy; dsh -q -H h2 cat real/file`);
      expect(output).toBe('copy\nreal');
    },
  );

  test('without /proc, the command is refused', async () => {
    const { status, stderr } = await hosts.run(
      `${prepare}; ${sandboxes.bubblewrap} --tmpfs /proc dsh -H h2 rm file`,
    );
    expect([status, stderr]).toEqual([125, expect.stringMatching(/^dsh: .*; mount \/proc\n$/)]);
    expect(await hosts.check('cat real/file copy/file')).toBe('real\ncopy');
  });
}
