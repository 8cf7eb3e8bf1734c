/** Each way to build dsh first says what this machine lacks, before npm is called. */
import { cpSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { runCommand } from '../../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';

const { explainNode } = createRequire(import.meta.url)(
  '../../../../tools/build/check-tools.cjs',
) as {
  explainNode: (version: string) => string;
};

test.each([
  ['10.19.0', false],
  ['18.20.4', false],
  ['20.18.1', false],
  ['20.19.0', true],
  ['21.7.3', false],
  ['22.11.0', false],
  ['22.12.0', true],
  ['23.11.0', false],
  ['24.0.0', true],
  ['26.1.0', true],
])('Node.js %s can build dsh: %s', (version, isEnough) => {
  const line = `Node.js ${version} cannot build dsh: get 20.19, 22.12, 24 or later from https://nodejs.org/en/download`;
  expect(explainNode(version)).toBe(isEnough ? '' : line);
});

/** What is there before npm has installed anything. */
const folder = createTemporaryFolder();
for (const name of ['Makefile', 'package.json', 'packaging', 'tools']) {
  cpSync(`${projectDirectory}/${name}`, `${folder}/${name}`, { recursive: true });
}

test.each(['npm run -s demo', 'npm -s test', 'npm run -s build', 'make', 'make -s archive'])(
  '%s first says that Node.js is too old',
  async (line) => {
    const npm_config_user_agent = 'npm/9.2.0 node/v18.20.4 linux x64';
    const environment = { ...process.env, npm_config_user_agent };
    const { status, stderr } = await runCommand(['sh', '-c', line], {
      directory: folder,
      environment,
    });
    expect(status).not.toBe(0);
    expect(stderr).toMatch(/^build: Node\.js 18\.20\.4 cannot build dsh/);
  },
);

test('a missing compiler is named', async () => {
  const words = [process.execPath, 'tools/build/check-tools.cjs'];
  const environment = { ...process.env, CC: 'no-such-compiler' };
  expect(await runCommand(words, { directory: folder, environment })).toMatchObject({
    status: 1,
    stderr:
      'build: this machine lacks a C compiler with the headers of the C library; on Debian, as root: apt-get install gcc libc6-dev make\n',
  });
});
