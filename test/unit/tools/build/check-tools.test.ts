/** Checks that every build entry point reports missing prerequisites before it calls npm. */
import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const { checkNodeVersion } = createRequire(import.meta.url)(
  '../../../../tools/build/check-tools.cjs',
) as {
  checkNodeVersion: (version: string) => string;
};

test.each([
  ['8.17.0', false],
  ['24.16.0', false],
  ['25.9.0', false],
  ['26.0.0', true],
  ['27.1.0', true],
])('Node.js %s can build dsh: %s', (version, isSupported) => {
  const message = `Node.js ${version} cannot build dsh: get 26 or later from https://nodejs.org/en/download`;
  expect(checkNodeVersion(version)).toBe(isSupported ? '' : message);
});

/** A copy of the checkout as it is before npm has installed anything. */
const checkout = createTemporaryDirectory();
for (const name of ['Makefile', 'package.json', 'packaging', 'tools']) {
  cpSync(`${projectDirectory}/${name}`, `${checkout}/${name}`, { recursive: true });
}

test.each(['npm run -s demo', 'npm -s test', 'npm run -s build', 'make', 'make -s archive'])(
  '%s starts by reporting that Node.js is too old',
  async (command) => {
    const npm_config_user_agent = 'npm/9.2.0 node/v18.20.4 linux x64';
    const environment = { ...process.env, npm_config_user_agent };
    const { status, stderr } = await runCommand(['sh', '-c', command], {
      directory: checkout,
      environment,
    });
    expect(status).not.toBe(0);
    expect(stderr).toMatch(/^build: Node\.js 18\.20\.4 cannot build dsh/);
  },
);

test('reports a missing C compiler', async () => {
  const argv = [process.execPath, 'tools/build/check-tools.cjs'];
  const environment = { ...process.env, CC: 'no-such-compiler' };
  expect(await runCommand(argv, { directory: checkout, environment })).toMatchObject({
    status: 1,
    stderr:
      'build: cannot find a C compiler with the C library headers; on Debian, as root: apt-get install gcc libc6-dev make\n',
  });
});
