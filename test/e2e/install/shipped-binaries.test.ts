/**
 * Tests that a build has hardened C programs and includes the licenses. packages.test.ts checks the
 * same for the packages.
 */
import { writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { type CommandResult, runCommand } from '../../../tools/lab/run-command.ts';
import { nativeProgramDirectory, projectDirectory } from '../../../tools/lab/project-paths.ts';
import { prepareInstallation } from '../../fixtures/installation.ts';
import {
  expectFullRelro,
  expectHardenedObject,
  expectLicenses,
  nativePrograms,
} from '../../fixtures/release-checks.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const object = 'common/diagnostic.o';

function compile(build: string, ...settings: string[]): Promise<CommandResult> {
  const make = ['make', '-s', '-C', `${projectDirectory}/native`, `BUILD=${build}`];
  return runCommand([...make, ...settings, `${build}/${object}`]);
}

test('an installation has the licenses of dsh and of everything that it bundles', async () => {
  const installation = prepareInstallation();
  await installation.install();
  expectLicenses(`${installation.prefix}/share/doc/dsh-cluster/licenses`);
});

test.each(nativePrograms)('%s has full RELRO', (name) => {
  expectFullRelro(`${nativeProgramDirectory}/${name}`);
});

test.each([
  'common/private-directory.o',
  'common/node-locks.o',
  'fs/node/namespace/mount-namespace.o',
])('the built %s has the stack protector and fortified calls', (name) =>
  expectHardenedObject(`${projectDirectory}/build/native/${name}`),
);

test("the user's CFLAGS do not disable hardening", async () => {
  const build = createTemporaryDirectory();
  await compile(build, 'CFLAGS=-g');
  expectHardenedObject(`${build}/${object}`);
});

test.each(['CFLAGS=-O0', 'CPPFLAGS=-D_FORTIFY_SOURCE=1', 'CC=cc -D_FORTIFY_SOURCE=1'])(
  'hardening causes no warning with %s',
  async (setting) => {
    expect(await compile(createTemporaryDirectory(), setting)).toMatchObject({
      status: 0,
      stderr: '',
    });
  },
);

test('a warning is an error only with DSH_WERROR=1', async () => {
  const directory = createTemporaryDirectory();
  writeFileSync(`${directory}/warning.h`, '#warning from a newer compiler\n');
  const flags = `CFLAGS=-include ${directory}/warning.h`;
  expect(await compile(`${directory}/user`, flags, 'CI=true', 'DSH_WERROR=')).toMatchObject({
    status: 0,
  });
  expect(await compile(`${directory}/ci`, flags, 'DSH_WERROR=1')).toMatchObject({ status: 2 });
});
