/**
 * Runs every command of the tutorial as a new user would, on hosts without a shared filesystem.
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { cloneCondaEnvironment } from '../../../tools/provision/conda-environments.mjs';
import { checks } from '../../../src/dshctl/doctor/checks.ts';
import { useLaptop } from '../../fixtures/laptop.ts';
import { type FreshHosts, makeArchive, startFreshHosts } from '../../fixtures/fresh-hosts.ts';

const checkCount = Object.keys(checks).length;
const readPage = (name: string): string => readFileSync(`${projectDirectory}/${name}`, 'utf8');
const blocksOf = (page: string): readonly string[] =>
  [...page.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block!);
const sweepBlocks = blocksOf(/^## Submit a sweep.*?^## /ms.exec(readPage('docs/tutorial.md'))![0]);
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
    const blocks = blocksOf(text).filter((block) => !sweepBlocks.includes(block));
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

describe('a researcher', { tags: [...requirements, 'conda:research'] }, () => {
  const { check, getHosts } = useLaptop(['newton', 'kepler', 'curie']);
  const activate = 'export CONDA_PREFIX=~/env PATH=~/env/bin:$PATH\n';
  /** Keeps each task from importing anything until the laptop is gone. */
  const barrier = `import os, time
while 'DSH_ARRAY_INDEX' in os.environ and not os.path.exists('/home/anna/go'): time.sleep(0.1)`;

  beforeAll(async () => {
    const { shared, run } = getHosts();
    cloneCondaEnvironment('research', `${shared}/env`, '/home/anna/env');
    await run('newton', `mv ${shared}/env ~anna; chown -R anna: ~anna/env`);
    await check(`echo "${barrier}" >env/lib/python3.12/site-packages/sitecustomize.py`);
  });

  test('gets the results of the submitted code, although the laptop is edited, cut off and rebooted', async () => {
    const laptop = getHosts().lab.host('newton');
    expect(await check(activate + sweepBlocks[0] + sweepBlocks[1])).toBe('kepler:1');
    await laptop.cut();
    await laptop.kill('all');
    await check(
      `PATH=/var/tmp/dsh-$UID/bin:$PATH
      until dshctl jobs | grep -q 'running.* curie '; do sleep 0.2; done; touch go; dshctl wait 1`,
      'kepler',
    );
    await laptop.start();
    await laptop.mend();
    const results = (await check(sweepBlocks[2]!))
      .split('\n')
      .slice(-8)
      .map((line) => line.split(' '));
    expect(results.map(([value]) => value).join()).toBe('10,20,30,40,50,60,70,80');
    expect(new Set(results.map(([, node]) => node))).toEqual(new Set(['kepler', 'curie']));
    expect(await check('cat sweep/src/model.py')).toBe('RATE = 99');
  });

  test('submits again without sending the environment, whose scripts and libraries are relocated', async () => {
    const laptop = getHosts().lab.host('newton');
    const before = laptop.countLinkBytes().up;
    const command =
      'pip --version; openssl version -d; python -c "import model; print(model.RATE)"';
    const job = await check(`${activate} cd sweep; dsh --detach=kepler -H curie --sh '${command}'`);
    expect(laptop.countLinkBytes().up - before).toBeLessThan(200_000);
    const copy = await check('echo ~/.local/share/dsh-snapshots/environments/*', 'kepler');
    expect(await check(`dshctl logs -f ${job}`)).toMatch(
      new RegExp(`^pip \\S+ from ${copy}/.*\nOPENSSLDIR: "${copy}/ssl"\n99$`),
    );
  });
});
