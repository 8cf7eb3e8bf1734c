/**
 * Runs every command of the tutorial as a new user would, on two hosts without a shared filesystem.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { checks } from '../../../src/dshctl/doctor/checks.ts';
import { type FreshHosts, makeArchive, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const checkCount = Object.keys(checks).length;
const readPage = (name: string): string => readFileSync(`${projectDirectory}/${name}`, 'utf8');
const blocksOf = (page: string): readonly string[] =>
  [...page.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block!);
const requirements = ['namespaces', 'iproute2', 'openssh-server', 'debian-root'];

/**
 * Stands in for the README's `make && make install`, which `readme.test.ts` runs. The archive uses
 * the same installer, and saves this test a build.
 */
const INSTALL = 'tar -xf dsh-*.tar; ./dsh-*/install; export PATH=~/.local/bin:$PATH\n';

describe('a new user', { tags: requirements }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['newton', 'kepler']);
    const archive = await makeArchive();
    copyFileSync(archive, `${fresh.shared}/archive`);
    const line = `cp ${fresh.shared}/archive ${archive.replace(/.*\//, '')}`;
    await fresh.run('newton', line, { user: 'anna' });
  });
  afterAll(async () => fresh.close());

  async function runScript(script: string): Promise<string> {
    const { status, stdout, stderr } = await fresh.run('newton', `set -e\n${script}`, {
      user: 'anna',
    });
    expect({ status }, stderr + stdout).toEqual({ status: 0 });
    return stdout + stderr;
  }

  test('can follow the tutorial from installation to a distributed build, and then remove the cluster', async () => {
    await fresh.run('kepler', 'rm /usr/bin/*gcc* /usr/bin/cc /usr/bin/as /usr/bin/ld');
    const text = readPage('docs/tutorial.md');
    const blocks = blocksOf(text);
    const printed = await runScript(INSTALL + blocks.join(''));
    const report = text.split('```\n').find((block) => block.startsWith('newton '))!;
    expect(report).toContain(`2 nodes, ${checkCount} checks: no problems\n`);
    expect(printed.replace(/localhost:\d+/, 'localhost:21413')).toContain(report);
    expect(printed).toContain('\nkepler\nHELLO\n');
    expect(printed).toContain('\nhello, cluster\n');
    expect(printed).toContain('\nHELLO, CLUSTER\n');
    expect(printed).toMatch(/ anna +succeeded +kepler .* 0 +cc .* -c /);
    const listLeftovers =
      'ps -eo user,args | grep ^anna; find ~anna /tmp /var/tmp -name "*dsh*" -user anna';
    expect((await fresh.run('kepler', listLeftovers)).stdout).toBe('');
    const listLocalFiles =
      'find ~ /tmp -name "*dsh*" -not -name "*.tar" -not -path "*/dsh-*/*" -user anna';
    expect((await fresh.run('newton', listLocalFiles, { user: 'anna' })).stdout).toMatch(
      /^\/home\/anna\/dsh-[\d.]+\n$/,
    );
  });
});
