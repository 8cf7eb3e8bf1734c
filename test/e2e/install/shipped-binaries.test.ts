/** What a build ships: hardened C programs, and the licences. `test/e2e/install/packages.test.ts` checks the packages. */
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { builtPrograms, projectDirectory } from '../../../tools/lab/project-paths.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';
import {
  expectFullRelro,
  expectHardenedObject,
  expectLicenses,
  nativePrograms,
} from '../../fixtures/release-checks.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const object = 'common/complain.o';

function compile(build: string, ...settings: string[]): Promise<CommandResult> {
  const make = ['make', '-s', '-C', `${projectDirectory}/native`, `BUILD=${build}`];
  return runCommand([...make, ...settings, `${build}/${object}`]);
}

test('an installation has the licences of dsh and of all that it bundles', async () => {
  const installation = prepareInstallation();
  await installation.install();
  expectLicenses(`${installation.prefix}/share/doc/dsh-cluster/licenses`);
});

test.each(nativePrograms)('%s has full RELRO', (name) => {
  expectFullRelro(`${builtPrograms}/${name}`);
});

test.each(['common/own-directory.o', 'runner/gpus.o', 'fs/mount/view.o'])(
  'the built %s has the stack protector and fortified calls',
  (name) => expectHardenedObject(`${projectDirectory}/build/native/${name}`),
);

test("the user's CFLAGS do not turn the hardening off", async () => {
  const build = createTemporaryFolder();
  await compile(build, 'CFLAGS=-g');
  expectHardenedObject(`${build}/${object}`);
});

test.each(['CFLAGS=-O0', 'CPPFLAGS=-D_FORTIFY_SOURCE=1', 'CC=cc -D_FORTIFY_SOURCE=1'])(
  'the hardening causes no warning with %s',
  async (setting) => {
    expect(await compile(createTemporaryFolder(), setting)).toMatchObject({
      status: 0,
      stderr: '',
    });
  },
);

test('a warning is an error only with DSH_WERROR=1', async () => {
  const folder = createTemporaryFolder();
  writeFileSync(`${folder}/warning.h`, '#warning from a newer compiler\n');
  const flags = `CFLAGS=-include ${folder}/warning.h`;
  expect(await compile(`${folder}/user`, flags, 'CI=true', 'DSH_WERROR=')).toMatchObject({
    status: 0,
  });
  expect(await compile(`${folder}/ci`, flags, 'DSH_WERROR=1')).toMatchObject({ status: 2 });
});
