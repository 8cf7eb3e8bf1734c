/** docs/tutorial.md as a new user follows it: every line, on two hosts that share nothing. */
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { checks } from '../../../src/dshctl/doctor/checks.ts';
import { type FreshHosts, makeArchive, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const checkCount = Object.keys(checks).length;
const readPage = (name: string): string => readFileSync(`${projectDirectory}/${name}`, 'utf8');
const blocksOf = (page: string): readonly string[] =>
  [...page.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block!);
const ofAll = ['namespaces', 'iproute2', 'openssh-server', 'debian-root'];

describe('a new user', { tags: ofAll }, () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['newton', 'kepler']);
    const archive = await makeArchive();
    copyFileSync(archive, `${fresh.shared}/archive`);
    const line = `cp ${fresh.shared}/archive ${archive.replace(/.*\//, '')}`;
    await fresh.run('newton', line, { user: 'anna' });
  });
  afterAll(async () => fresh.close());

  async function follow(script: string): Promise<string> {
    const began = performance.now();
    const { status, stdout, stderr } = await fresh.run('newton', `set -e\n${script}`, {
      user: 'anna',
    });
    expect({ status }, stderr + stdout).toEqual({ status: 0 });
    console.log(
      `${((performance.now() - began) / 1000).toFixed(1)} s for all of it; the goal is 60`,
    );
    return stdout + stderr;
  }

  test('gets by the tutorial from nothing to a build on both hosts, and back', async () => {
    await fresh.run('kepler', 'rm /usr/bin/*gcc* /usr/bin/cc /usr/bin/as /usr/bin/ld');
    const text = readPage('docs/tutorial.md');
    const blocks = blocksOf(text);
    const printed = await follow(blocks.join(''));
    const report = text.split('```\n').find((block) => block.startsWith('newton '))!;
    expect(report).toContain(`2 nodes, ${checkCount} checks: no problems\n`);
    expect(/^newton {2}[^]*?no problems\n/m.exec(printed)?.[0]).toBe(report);
    expect(printed).toContain('\nkepler\nHELLO\n');
    expect(printed).toContain(Array.from({ length: 16 }, (_, index) => `${index + 1} `).join(''));
    expect(printed).toContain('dsh: kepler\n');
    const left = 'ps -eo user,args | grep ^anna; find ~ /tmp -name "*dsh*" -user anna';
    expect((await fresh.run('kepler', left)).stdout).toBe('');
    const own = 'find ~ /tmp -name "*dsh*" -not -name "*.tar" -not -path "*/dsh-*/*" -user anna';
    expect((await fresh.run('newton', own, { user: 'anna' })).stdout).toMatch(
      /^\/home\/anna\/dsh-[\d.]+\n$/,
    );
  });
});
