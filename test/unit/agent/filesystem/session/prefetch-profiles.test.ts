/** Tests what a prefetch profile remembers from one agent to the next. */
import { execFileSync } from 'node:child_process';
import { chmodSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { beforeEach, expect, test } from 'vitest';
import type { CommandContext } from '../../../../../src/export-policy/command-grants.ts';
import {
  createPrefetchProfiles,
  type PrefetchProfile,
} from '../../../../../src/agent/filesystem/session/prefetch-profiles.ts';
import { eventually } from '../../../../fixtures/eventually.ts';
import { createTemporaryDirectory } from '../../../../fixtures/temporary-directory.ts';

let parent: string;
beforeEach(() => {
  parent = createTemporaryDirectory();
  chmodSync(parent, 0o700);
});

const toArgv = (line: string): Buffer[] => line.split(' ').map((word) => Buffer.from(word));

/** Returns the profile that a new agent finds for a command. */
function findProfile(line: string, directory = '/src'): PrefetchProfile {
  const context: CommandContext = {
    directory,
    argv: toArgv(line),
    variables: { PATH: '/bin' },
    programDirectory: undefined,
    isJupyter: false,
    hasPrivateUmask: false,
  };
  const profile = createPrefetchProfiles(parent)(context);
  // Every profile has the dynamic loader's files, whose paths depend on the system.
  const isOwn = (path: string): boolean => !/\/(?:lib64\/$|ld[.-]|libc[.-])/.test(path);
  return { ...profile, listPaths: async () => (await profile.listPaths()).filter(isOwn) };
}

/** Records a run in a new agent, and waits until the next agent would see its last path. */
async function recordRun(line: string, paths: readonly string[]): Promise<void> {
  await findProfile(line).record(paths, toArgv(line));
  await eventually(async () => expect(await findProfile(line).listPaths()).toContain(paths.at(-1)));
}

test('a profile belongs to a program and a directory, and omits the arguments', async () => {
  await recordRun('cc a.c', ['/src/a.c', '/usr/include/', '/src/a.h']);
  const learned = ['/usr/include/', '/src/a.h'];
  expect(await findProfile('cc b.c').listPaths()).toEqual(['/src/', '/bin/cc', ...learned]);
  expect(await findProfile('ld a.c').listPaths()).toEqual(['/src/', '/bin/ld']);
  expect(await findProfile('cc a.c', '/tmp').listPaths()).toEqual(['/tmp/', '/bin/cc']);
});

test('a file that is no longer used leaves the profile', async () => {
  await recordRun('cc', ['/lib/', '/lib/old']);
  for (const name of ['a', 'b', 'c']) await recordRun('cc', [`/lib/${name}`]);
  const paths = await findProfile('cc').listPaths();
  expect(paths.slice(2)).toEqual(['/lib/', '/lib/a', '/lib/b', '/lib/c']);
});

test('a corrupt profile or an unusable directory is ignored', async () => {
  await recordRun('cc', ['/lib/a']);
  for (const name of readdirSync(`${parent}/profiles`)) {
    writeFileSync(`${parent}/profiles/${name}`, '\0\xff 7 relative\nfence 1\n');
  }
  expect(await findProfile('cc').listPaths()).toEqual(['/src/', '/bin/cc']);
  chmodSync(parent, 0o755);
  const profile = findProfile('cc');
  await profile.record(['/lib/b'], []);
  await eventually(async () => expect(await profile.listPaths()).toContain('/lib/b'));
  expect(await findProfile('cc').listPaths()).toEqual(['/src/', '/bin/cc']);
});

test('a FIFO in place of a profile is ignored, and then replaced', async () => {
  await recordRun('cc', ['/lib/a']);
  const path = `${parent}/profiles/${readdirSync(`${parent}/profiles`)[0]}`;
  rmSync(path);
  execFileSync('mkfifo', [path]);
  expect(await findProfile('cc').listPaths()).toEqual(['/src/', '/bin/cc']);
  await recordRun('cc', ['/lib/b']);
});
