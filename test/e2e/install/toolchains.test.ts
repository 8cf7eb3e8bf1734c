/** Builds the C programs with other toolchains, and checks that they lose no feature. */
import { machine } from 'node:os';
import { execa } from 'execa';
import { describe, expect, onTestFinished, test } from 'vitest';
import { RUNNER_ARCHIVE, writeRunnerArchive } from '../../../tools/build/runner-archive.mjs';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';
import { forwardingCheck } from '../../fixtures/forwarding-check.ts';
import { startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { functions, scenarioLabTags } from '../../fixtures/scenario-lab.ts';

describe('dsh builds without warnings, and forwards files and localhost', {
  tags: [...scenarioLabTags],
}, () => {
  test(
    'with gcc 10, glibc 2.28 and the headers of Linux 4.18',
    { tags: ['conda:oldest-toolchain'] },
    () => buildAndRun(`${condaPrefix('oldest-toolchain')}/bin/${machine()}-conda-linux-gnu-gcc`),
  );

  test('with clang', { tags: ['clang'] }, () => buildAndRun('clang'));
});

async function buildAndRun(compiler: string): Promise<void> {
  const hosts = await startFreshHosts(['h1', 'h2']);
  onTestFinished(() => hosts.close());
  const build = `${hosts.shared}/build`;
  const settings = [`CC=${compiler}`, `BUILD=${build}`, 'DSH_WERROR=1'];
  await execa`make -s -j2 -C ${projectDirectory}/native ${settings}`;
  await hosts.install('h1');
  await writeRunnerArchive(build, build, 'strip');
  const replace = `cp ${build}/{dsh*,${RUNNER_ARCHIVE}} /usr/local/lib/dsh/dist/${machine()}/`;
  expect(await hosts.run('h1', replace)).toMatchObject({ status: 0 });

  // h2 gets the programs from h1 on first use.
  const script = `dshctl trust h2 >/dev/null 2>&1\n${functions}\n${forwardingCheck.script}
    ssh h2 'program=$(find ~ /var/tmp/dsh-$UID -name dsh-files); zcat ${build}/${RUNNER_ARCHIVE} | tail -c $(wc -c <$program) | cmp - $program'
    echo 'all: ; @echo $(findstring dsh-hook,$(file </proc/self/maps))' >Makefile; dsh-make -sj2 2>/dev/null`;
  expect(await hosts.run('h1', script, { user: 'anna' })).toMatchObject({
    stdout: `${forwardingCheck.expected}\ndsh-hook\n`,
    stderr: '',
  });
}
