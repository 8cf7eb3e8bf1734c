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

  test('a pending job waits for a service in its own sandbox, or outside', async () => {
    const killService = `pkill -KILL -fu anna 'job-servic[e].cjs'
      wait_for eval '! pgrep -fu anna "job-servic[e].cjs" >/dev/null'`;
    const submit =
      "/usr/local/lib/dsh/bin/slurm/sbatch -Q --hold -o /dev/null --wrap 'rm file' >/dev/null";
    const release = (id: number) => `/usr/local/lib/dsh/bin/slurm/scontrol release ${id}`;
    const inside = sandboxes.bubblewrap;
    const first = await hosts.check(`${prepare}; dshctl up >/dev/null; ${inside} ${submit}
      ${killService}; ${release(1)}; dshctl jobs`);
    expect(first).toContain('submitted from another sandbox');
    await hosts.check(`${inside} dshctl wait 1; test ! -e copy/file; test -e real/file`);
    const second = await hosts.check(`touch copy/file; (cd real; ${submit})
      ${killService}; ${inside} sh -c '${release(2)}; dshctl jobs'`);
    expect(second).toContain('submitted from another sandbox');
    await hosts.check('dshctl wait 2; test -e copy/file; test ! -e real/file');
  });

  test('dshctl down fails if it cannot inspect the daemon', async () => {
    await hosts.check(`${prepare}; dshctl up`);
    const { status, stdout } = await hosts.run(`${sandboxes.bubblewrap} dshctl down`);
    expect([status, stdout]).toEqual([1, expect.stringContaining('cannot inspect dshd')]);
    await hosts.check('dshctl status; dshctl down');
  });

  test('a chroot into a bind mount of / gets an agent of its own', async () => {
    await hosts.check(prepare);
    const output = await hosts.sudo(
      'h1',
      `mount --rbind / /mnt; trap 'umount --lazy /mnt' EXIT
      mount --make-rprivate /mnt; mount --bind ~anna/copy /mnt/home/anna/real
      chroot /mnt su anna -c 'cd; dsh -H h2 cat real/file || :'`,
    );
    expect(output).toBe('copy');
  });

  test('without /proc, the command is refused', async () => {
    const { status, stderr } = await hosts.run(
      `${prepare}; ${sandboxes.bubblewrap} --tmpfs /proc dsh -H h2 rm file`,
    );
    expect([status, stderr]).toEqual([125, expect.stringMatching(/^dsh: .*; mount \/proc\n$/)]);
    expect(await hosts.check('cat real/file copy/file')).toBe('real\ncopy');
  });
}
