/**
 * The main job: a real build over real ssh, on four hosts. dsh compiles itself, and all files must equal
 * those of a direct build to the byte, even when a host dies in the middle. These tests have
 * no requirements, so they cannot be skipped. Without an sshd, the build uses the embedded transport.
 */
import { createHash } from 'node:crypto';
import { chmodSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { startLab, transport } from '../../fixtures/ssh-lab.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const BUILD_DEADLINE_MS = 240_000;
const usualMake = ['make', '-j8'];
const directory = createTemporaryFolder();
const made = join(directory, 'made');
let lab: Lab;
let direct: Record<string, string>;

describe(`a build on four hosts ${transport}`, () => {
  beforeAll(async () => {
    lab = await startLab({ hosts: 4 });
    direct = await build('gcc');
    expect(Object.keys(direct).length).toBeGreaterThan(30);
  });
  afterAll(() => lab.close());

  test.each([
    { make: ['dsh-make', '-j100'], prefix: '' },
    { make: usualMake, prefix: 'dsh ' },
  ])('by $make.0 and "$prefix" has the same files as a direct one', async ({ make, prefix }) => {
    const { counted, workers } = countingCompiler();

    expect(await build(`${prefix}${counted}`, make)).toEqual(direct);
    // All of them share this machine, whose load each has measured at another moment.
    expect(new Set(workers()).size).toBeGreaterThan(1);
  });

  test('ends well when sshd and dshd of a host are killed in the middle', {
    tags: ['openssh-server'],
  }, async () => {
    const building = build('dsh gcc');
    await waitForObjects(6);
    await Promise.all([lab.host('h3').kill('sshd'), lab.host('h3').kill('dshd')]);
    expect(await building).toEqual(direct);
    await lab.host('h3').start();
  });

  test('ends well with --retry when a host dies with all that runs on it', {
    tags: ['openssh-server'],
  }, async () => {
    const building = build('dsh --retry 3 gcc');
    await waitForObjects(6);
    await lab.host('h2').kill('all');
    expect(await building).toEqual(direct);
    await lab.host('h2').start();
  });
});

/** Builds the client anew, always in the same place; returns the digests of all files. */
async function build(compiler: string, make = usualMake): Promise<Record<string, string>> {
  rmSync(made, { recursive: true, force: true });
  // Without optimization: where the compilers run matters here, not what they make of the code.
  const settings = [`BUILD=${made}`, 'CFLAGS=-O0', 'WARNINGS=', 'STATIC=', `CC=${compiler}`];
  const words = [...make, ...settings, `${made}/dsh`];
  const place = { directory: `${projectDirectory}/native`, deadlineMs: BUILD_DEADLINE_MS };
  expect(await lab.runFrom('h1', words, place)).toMatchObject({ status: 0 });
  const again = await lab.runFrom('h1', ['make', '-q', ...words.slice(2)], place);
  expect(again).toMatchObject({ status: 0, stdout: '' });
  return Object.fromEntries(madeFiles().map((path) => [path, digest(path)]));
}

function madeFiles(): string[] {
  if (!existsSync(made)) return [];
  return readdirSync(made, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .toSorted();
}

function digest(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}

async function waitForObjects(count: number): Promise<void> {
  await waitUntil(`${count} objects`, () => {
    return madeFiles().filter((path) => path.endsWith('.o')).length >= count;
  });
}

/** A compiler that records its host: the address of the ssh connection, or the name from `direct-shell`. */
function countingCompiler(): { counted: string; workers(): string[] } {
  const counted = join(directory, 'counting-cc');
  const notes = `${counted}.notes`;
  const note = `echo "\${SSH_CONNECTION:-\${HOSTNAME:-here}}" | cut -d' ' -f3 >>${notes}`;
  rmSync(notes, { force: true });
  writeFileSync(counted, `#!/bin/sh\n${note}\nexec gcc "$@"\n`);
  chmodSync(counted, 0o755);
  return {
    counted,
    workers: () => readFileSync(notes, 'utf8').split('\n').filter(Boolean),
  };
}
