/**
 * Tests dsh's main use: a real build over real ssh on four hosts. dsh compiles itself, and every
 * output file must be byte-identical to that of a direct build, even if a host dies during the
 * build. The basic tests have no requirements, so they are never skipped. Without an sshd, they use
 * a lab without ssh.
 */
import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import type { LabHost } from '../../../tools/lab/host.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { requireSsh, startLab, transport } from '../../fixtures/ssh-lab.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const BUILD_TIMEOUT_MS = 240_000;
const plainMake = ['make', '-j8'];
const directory = createTemporaryDirectory();
const buildDirectory = join(directory, 'build');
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
    { make: plainMake, prefix: 'dsh ' },
  ])(
    'with $make.0 and the compiler prefix "$prefix" produces the same files as a direct build',
    async ({ make, prefix }) => {
      const { counted, workers } = countingCompiler();

      expect(await build(`${prefix}${counted}`, make)).toEqual(direct);
      // The hosts share one real load, but each samples it at a different time, so expect only that
      // more than one was used.
      expect(new Set(workers()).size).toBeGreaterThan(1);
    },
  );

  test('succeeds if sshd and dshd on a host are killed during the build', {
    tags: ['slow'],
  }, async ({ skip }) => {
    requireSsh(skip);
    const { hanging, waitForHang, release } = hangingCompiler();
    const building = build(`dsh ${hanging}`);
    const victim = await waitForHang();
    await Promise.all([victim.kill('sshd'), victim.kill('dshd')]);
    release();
    expect(await building).toEqual(direct);
    await victim.start();
  });

  test('succeeds with --retry if a host crashes with all its jobs', { tags: ['slow'] }, async ({
    skip,
  }) => {
    requireSsh(skip);
    const { hanging, waitForHang } = hangingCompiler();
    // A host that stays down looks like an outage, so only the lease ends the wait for it.
    const building = build(`dsh --lease 5 --retry 3 ${hanging}`);
    const victim = await waitForHang();
    await victim.kill('all');
    expect(await building).toEqual(direct);
    await victim.start();
  });
});

/**
 * Builds the client from scratch, always in the same directory, and returns the digests of all
 * output files.
 */
async function build(compiler: string, make = plainMake): Promise<Record<string, string>> {
  rmSync(buildDirectory, { recursive: true, force: true });
  // Compile without optimization, because the test is about where the compilers run.
  const settings = [
    `BUILD=${buildDirectory}`,
    'CFLAGS=-O0',
    'WARNINGS=',
    'STATIC=',
    `CC=${compiler}`,
  ];
  const argv = [...make, ...settings, `${buildDirectory}/dsh`];
  const options = {
    directory: `${projectDirectory}/native`,
    timeoutMs: BUILD_TIMEOUT_MS,
  };
  expect(await lab.runFrom('h1', argv, options)).toMatchObject({ status: 0 });
  const again = await lab.runFrom('h1', ['make', '-q', ...argv.slice(2)], options);
  expect(again).toMatchObject({ status: 0, stdout: '' });
  return Object.fromEntries(listOutputFiles().map((path) => [path, digest(path)]));
}

function listOutputFiles(): string[] {
  if (!existsSync(buildDirectory)) return [];
  return readdirSync(buildDirectory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name))
    .toSorted();
}

function digest(path: string): string {
  return createHash('sha256').update(readFileSync(path)).digest('hex');
}

/**
 * Creates a compiler wrapper that logs its host: the server address of the ssh connection, or the
 * name that tools/lab/direct-shell sets.
 */
function countingCompiler(): { counted: string; workers(): string[] } {
  const counted = join(directory, 'counting-cc');
  const log = `${counted}.log`;
  const logHost = `echo "\${SSH_CONNECTION:-local}" | cut -d' ' -f3 >>${log}`;
  rmSync(log, { force: true });
  writeFileSync(counted, `#!/bin/sh\n${logHost}\nexec gcc "$@"\n`);
  chmodSync(counted, 0o755);
  return {
    counted,
    workers: () => readFileSync(log, 'utf8').split('\n').filter(Boolean),
  };
}

/**
 * Creates a compiler wrapper whose first remote run hangs until it is released. A host that is
 * chosen in advance may be idle when it fails, and then the failure tests nothing.
 */
function hangingCompiler(): { hanging: string; waitForHang(): Promise<LabHost>; release(): void } {
  const hanging = join(directory, 'hanging-cc');
  const marker = `${hanging}.host`;
  const gate = `${hanging}.released`;
  for (const path of [marker, gate]) rmSync(path, { force: true });
  const remoteHosts = ['h2', 'h3', 'h4'].map((name) => lab.host(name));
  const script = `#!/bin/sh
host=$(echo "$SSH_CONNECTION" | cut -d' ' -f3)
case $host in ${remoteHosts.map(({ address }) => address).join('|')})
  ln -s $host ${marker} 2>/dev/null && until [ -e ${gate} ]; do sleep 0.1; done
esac
exec gcc "$@"
`;
  writeFileSync(hanging, script, { mode: 0o755 });
  return {
    hanging,
    async waitForHang() {
      await waitUntil('a remote compiler', () => readdirSync(directory).includes(basename(marker)));
      return remoteHosts.find(({ address }) => address === readlinkSync(marker))!;
    },
    release: () => writeFileSync(gate, ''),
  };
}
