/** Creates every kind of state with each earlier release, upgrades, and uses that state. */
import { beforeAll, describe, expect, test } from 'vitest';
import { bareHostsTags, useBareHosts } from '../../fixtures/bare-hosts.ts';
import {
  buildRelease,
  installBuild,
  type Release,
  releases,
} from '../../fixtures/releases/builds.ts';
import { generateHistories } from './histories.ts';
import { type StoredState, stores } from './stored-states.ts';

const lastRelease = releases.at(-1)!;

// The first run in a checkout compiles every release, which takes minutes each on a busy host.
const BUILD_TIMEOUT_MS = releases.length * 20 * 60_000;

describe('an upgrade', { tags: [...bareHostsTags, 'git-history'] }, () => {
  const hosts = useBareHosts({ hasDsh: false });
  const trees = new Map<Release, string>();

  beforeAll(async () => {
    for (const release of releases) trees.set(release, await buildRelease(release));
    for (const host of ['h1', 'h2']) {
      await hosts.sudo(host, 'git config --system user.name A; git config --system user.email a@b');
    }
  }, BUILD_TIMEOUT_MS);

  async function start(release: Release): Promise<void> {
    await installBuild(hosts, trees.get(release));
    await hosts.check('dshctl up h2');
    await hosts.waitForNodes('h1', 'h2');
  }

  async function upgrade(): Promise<void> {
    await installBuild(hosts);
    await hosts.check('dshctl up h2');
    await hosts.waitForNodes('h1', 'h2');
  }

  function runIn(name: string, script: string) {
    return hosts.run(`slurm=~/.local/lib/dsh/bin/slurm job=$(cat ${name}.id 2>/dev/null)
      remember() { job=$("$@"); echo $job >~/${name}.id; }
      [ -e ${name} ] || (git init -q ${name}; cd ${name}; echo old | tee edited >deleted)
      cd ${name}; ${script}`);
  }

  async function create(states: readonly StoredState[]): Promise<void> {
    for (const state of states) await runIn(state.name, state.create);
  }

  /** Returns a report on each state that does not behave as expected. */
  async function listBroken(states: readonly StoredState[]): Promise<string[]> {
    const reports: string[] = [];
    for (const { name, use, expected } of states) {
      const { stdout, stderr } = await runIn(name, use);
      const words = stdout.trim().split(/\s+/).join(' ');
      if (words !== expected) reports.push(`${name}: "${words}" for "${expected}"\n${stderr}`);
    }
    return reports;
  }

  test.each(releases)('from %s keeps every kind of state', async (release) => {
    const states = stores.flatMap((store) => selectStates(store.states, release));
    await start(release);
    await create(states);
    await upgrade();
    expect(await listBroken(states)).toEqual([]);
  });

  test.each(stores)('that loses $name fails this test', async ({ removal, states }) => {
    const first = selectStates(states, lastRelease).slice(0, 1);
    await start(lastRelease);
    await create(first);
    await hosts.check(removal);
    await installBuild(hosts);
    await hosts.run('dshctl up h2');
    expect(await listBroken(first)).toHaveLength(1);
  });

  test.each(releases)(
    'from %s leaves random --sync histories as local runs do',
    async (release) => {
      const histories = await generateHistories();
      await start(release);
      await create(histories);
      await upgrade();
      expect(await listBroken(histories)).toEqual([]);
    },
  );

  test('cleans a job while the old job services are still running others', async () => {
    await start(lastRelease);
    await runIn('busy', 'dsh --detach sleep 600; dsh --detach=h2 sleep 600');
    await runIn('done', 'remember dsh --detach=h2 true; dshctl wait $job');
    await upgrade();
    const { stdout, stderr } = await runIn(
      'done',
      'dshctl clean $job; dshctl jobs | grep -c running',
    );
    expect(stdout, stderr).toBe('deleted the snapshot of h2:2\n2\n');
  });

  test('waits with a workspace until the commands of 0b923713 have left it', async () => {
    await start('0b923713');
    await runIn(
      'busy',
      `(dsh --sync -H h2 --sh 'touch ~/begun; until [ -e ~/go ]; do sleep 0.1; done; echo new >edited'
        echo $? >../status) >/dev/null 2>&1 &
      wait_for ssh h2 test -e begun`,
    );
    await upgrade();
    const refused = await runIn('busy', 'dsh --sync -H h2 true');
    expect(refused.status).toBe(125);
    expect(refused.stderr).toContain('a command that an older dsh has started is still running');

    const finish = 'ssh h2 touch go; wait_for test -s ../status; cat ../status';
    const { stdout, stderr } = await runIn('busy', `${finish}; dsh --sync -H h2 cat edited`);
    expect(stdout, stderr).toBe('0\nnew\n');
  });

  test.each(releases)('of only the caller of a node with %s names the remedy', async (release) => {
    await start(release);
    await runIn('mixed', 'remember dsh --detach=h2 true; dshctl wait $job');
    await installBuild(hosts);
    // Commands would otherwise upgrade the node in the background.
    await hosts.check('chmod a-w .config/dsh');
    for (const command of ['dshctl fetch $job', 'dsh --detach=h2 true']) {
      expect((await runIn('mixed', command)).stderr).toMatch(
        /^dsh\w*: h2: its dsh is older than this one, [\d.]+; run dshctl up h2\n$/,
      );
    }
    expect(await hosts.check('dsh -qx h1 hostname')).toBe('h2');
  });

  test.each(releases)('is not undone by a second machine that has %s', async (release) => {
    await installBuild(hosts);
    await hosts.check('dshctl up h2');
    await runIn('newer', 'remember dsh --detach=h2 true; dshctl wait $job');
    const showVersion = 'ssh h2 /var/tmp/dsh-$UID/bin/dshctl --version';
    const version = await hosts.check(showVersion);

    await installBuild(hosts, trees.get(release));
    expect((await hosts.run('dshctl up')).stdout).toMatch(/^h2 +kept the newer dsh/m);
    expect(await hosts.check(showVersion)).toBe(version);
    await hosts.check('/var/tmp/dsh-$UID/bin/dshctl wait 1', 'h2');
    expect((await runIn('newer', 'dsh --detach=h2 true')).stderr).toMatch(
      /^dsh: h2: this node has dsh [\d.]+; install that version on your own machine\n$/,
    );
  });
});

function selectStates(states: readonly StoredState[], release: Release): StoredState[] {
  const position = releases.indexOf(release);
  return states.filter(
    ({ since = release, until = release }) =>
      releases.indexOf(since) <= position && position <= releases.indexOf(until),
  );
}
