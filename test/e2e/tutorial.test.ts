/** docs/tutorial.md and README.md as a new user follows them: every line, on two hosts that share nothing. */
import { copyFileSync, readFileSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { projectDirectory } from '../../lab/project.ts';
import { checks } from '../../src/dshctl/doctor/checks.ts';
import { type FreshHosts, makeArchive, startFreshHosts } from '../support/fresh-hosts.ts';
import { describeWith } from '../support/lab-requirements.ts';

const checkCount = Object.keys(checks).length;
const readPage = (name: string): string => readFileSync(`${projectDirectory}/${name}`, 'utf8');
const blocksOf = (page: string): readonly string[] =>
  [...page.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map(([, block]) => block!);
const ofAll = ['namespaces', 'iproute2', 'openssh-server', 'debian-root', 'gcc-aarch64-linux-gnu'];

describeWith([...ofAll] as never, 'a new user', () => {
  let fresh: FreshHosts;
  beforeAll(async () => {
    fresh = await startFreshHosts(['newton', 'kepler']);
    const archive = await makeArchive();
    for (const user of ['anna', 'ben']) {
      copyFileSync(archive, `${fresh.shared}/archive`);
      const line = `cp ${fresh.shared}/archive ${archive.replace(/.*\//, '')}`;
      await fresh.run('newton', line, { user: user as 'anna' });
    }
  });
  afterAll(async () => fresh.close());

  async function follow(user: 'anna' | 'ben', script: string): Promise<string> {
    const began = performance.now();
    const { status, stdout, stderr } = await fresh.run('newton', `set -e\n${script}`, { user });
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
    const printed = await follow('anna', blocks.join(''));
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

  test('and by the README', async () => {
    const [examples, inClone, install, ...others] = blocksOf(readPage('README.md'));
    expect(inClone).toMatch(/^npm run demo .*\nnpm test .*\n$/);
    expect(others).toEqual([]);
    const project = 'mkdir p; cd p; echo "int main(void) {}" >a.c; echo "a: a.o" >Makefile';
    const program = 'printf "#!/bin/sh\necho simulated" >simulate; chmod +x simulate';
    await fresh.run('kepler', makeProgram('nvidia-smi', gpu));
    await fresh.run('newton', makeProgram('python', 'echo "$1 on GPU $CUDA_VISIBLE_DEVICES"'));
    // There is no third machine, and nothing to build with: the archive installs the same.
    const own = install!
      .replace('dshctl up kepler curie', 'dshctl up kepler')
      .replace(/^make && make install .*$/m, 'tar -xf dsh-*-linux.tar; ./dsh-*/install');
    expect(own).toMatch(/^tar /);
    const printed = await follow('ben', `${own}${project}\n${program}\n${examples}`);
    expect(printed).toContain(`2 nodes, ${checkCount} checks: no problems\n`);
    expect(printed).toMatch(/^cc +a\.o +-o a$/m);
    expect(printed).toContain('simulated\n');
    expect(printed).toContain('train.py on GPU 0\n');
  });
});

function makeProgram(name: string, text: string): string {
  return `cd /usr/local/bin; cat >${name} <<'END'\n#!/bin/sh\n${text}\nEND\nchmod 755 ${name}`;
}

/** A host with this nvidia-smi seems to have an idle GPU. */
const gpu = `case $1 in --query-gpu=*)
  while echo '0, GPU-1, NVIDIA H200, 143771, 0, 0'; do sleep 0.5; done ;;
esac`;
