/** Tests that a record which dsh cannot read is named, and is neither taken for empty nor changed. */
import { describe, expect, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';

const STATE = '~/.local/state/dsh';
const SYNC = 'dsh --sync -H h2 true';

/** A pattern for each record, and a command that needs it. */
const records = [
  ['h1', `${STATE}/workspaces/*/record`, SYNC],
  ['h1', `${STATE}/workspaces/*/record`, 'dshctl clean --force h2:.'],
  ['h1', `${STATE}/workspaces/*/base.*`, `LEAVES_IDLE_PROCESS=$RANDOM ${SYNC}`],
  ['h1', `${STATE}/projects/*`, SYNC],
  ['h1', `${STATE}/handovers/*/record`, 'dshctl fetch h2:1'],
  ['h1', `${STATE}/handovers/*/record`, 'dshctl clean --force h2:1'],
  ['h1', `$(grep -l storage ${STATE}/hosts/*)`, SYNC],
  ['h1', `$(grep -l storage ${STATE}/hosts/*)`, 'dshctl uninstall'],
  ['h1', '~/.config/dsh/up.json', 'dshctl up'],
  ['h1', '~/.config/dsh/nodes/h1', 'dshctl down'],
  ['h2', '~/.config/dsh/nodes/h2', 'dshctl up'],
  ['h2', '~/.local/share/dsh-snapshots/jobs/*/record', 'dshctl clean --force h2:1'],
] as const;

/** Each way to spoil the record `$r`, and what the message says about it. */
const faults = [
  ['truncate -s 20 $r', 'is damaged'],
  ['chmod 0 $r', 'permission denied'],
  [`echo '{"format":999}' >$r`, 'was written by a newer dsh'],
] as const;

describe('a record that cannot be read', { tags: bareHostsTags }, () => {
  const hosts = useBareHosts();

  async function createState(): Promise<void> {
    await hosts.check('dshctl up h2');
    await hosts.waitForNodes('h1', 'h2');
    await hosts.check(`git init -q p; cd p; echo out >.gitignore; touch deleted
      dsh --sync -H h2 --include out --sh 'echo 1 >out'; dshctl wait $(dsh --detach=h2 --sh 'echo 1 >result'); rm deleted`);
  }

  test('refuses the commands that need it, and stays as it is', async () => {
    await createState();
    for (const [host, pattern, command] of records) {
      const path = await hosts.check(`echo ${pattern}`, host);
      for (const [fault, reason] of faults) {
        const identify = `stat -c '%i %s %z' ${path}`;
        const before = await hosts.check(`r=${path}; cp -p $r saved; ${fault}; ${identify}`, host);
        const { status, stdout, stderr } = await hosts.run(`cd p; ${command}`);
        const label = `${command} after ${fault} of ${path}: ${stdout}${stderr}`;
        expect(status, label).toBeGreaterThan(0);
        const lines = (stdout + stderr).split('\n').filter((line) => line.includes(path));
        expect(lines, label).toEqual([expect.stringContaining(reason)]);
        expect(await hosts.check(`${identify}; mv -f saved ${path}`, host), label).toBe(before);
      }
    }
    const use =
      'cd p; dsh -q --sync -H h2 ls; dshctl fetch h2:1 >/dev/null; cat dsh-results/*/result';
    expect(await hosts.check(use)).toBe('out\n1');
  });

  test('stops a command only if it needs the daemon restarted', async () => {
    await createState();
    await hosts.check('echo >.config/dsh/nodes/h1; stop_agents');
    expect(await hosts.check('dsh -qx h1 hostname')).toBe('h2');
    await hosts.check(
      'pid=$(cat /tmp/dsh-$UID/dshd.pid); kill $pid; wait_for test ! -e /proc/$pid',
    );
    expect(await hosts.run('dsh hostname')).toMatchObject({
      status: 125,
      stderr: expect.stringMatching(/^dsh: .*\/nodes\/h1 is damaged .*, and run dshctl up\n$/),
    });
    await hosts.check('rm .config/dsh/nodes/h1; dshctl up');
    await hosts.waitForNodes('h1', 'h2');
  });

  test("on a node keeps its snapshot from a later submission's garbage collection", async () => {
    await createState();
    const submit = 'cd p; dshctl wait $(dsh -q --detach=h2 true)';
    const snapshot = await hosts.check('echo ~/.local/share/dsh-snapshots/jobs/*', 'h2');
    for (const fault of ['echo >record', 'rm record environments']) {
      await hosts.check(`cd ${snapshot}; ${fault}`, 'h2');
      await hosts.check(submit);
      expect(await hosts.check(`cat ${snapshot}/project/p/result`, 'h2')).toBe('1');
    }
  });

  test('because its name is unknown outlasts clean, down and uninstall', async () => {
    await createState();
    const directories = `${STATE}/{workspaces/*,handovers/*,hosts,projects} ~/.config/dsh /var/tmp/dsh-$UID`;
    const list = 'find ~ /var/tmp -name unknown 2>/dev/null | sort';
    const planted = await hosts.check(
      `for each in ${directories}; do touch $each/unknown; done; ${list}`,
    );
    await hosts.check('cd p; dshctl clean --force h2:1 h2:.; dshctl down; dshctl uninstall');
    expect(await hosts.check(list)).toBe(planted);
  });
});
