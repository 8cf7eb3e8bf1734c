/** Bounds the round trips of installers and of PyTorch's start, which decide their time on a slow link. */
import { realpathSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runOn } from '../../../tools/bench/bench-lab.ts';
import { createContext } from '../../../tools/bench/context.ts';
import { startWorkloadLab, type WorkloadLab } from '../../../tools/bench/workload-lab.ts';
import { attachDirectory } from '../../../tools/lab/attach-directory.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import {
  countRoundTrips,
  installRequestTap,
  recordRequests,
  summarizeRequests,
} from '../../../tools/lab/round-trips.ts';
import { type Workload, workloads } from '../../../tools/lab/workloads.ts';
import { condaPrefix } from '../../../tools/provision/conda-environments.mjs';

const tags = ['namespaces', 'iproute2', 'openssh-server', 'fuse', 'tap-devices', 'workload-root'];

const installers = {
  'mkdir -p': {
    setup: `mkdir -p a/b/c; echo 'for i in $(seq 50); do mkdir -p a/b/c; done' >loop`,
    command: 'sh loop',
    check: '[ -d a/b/c ]',
  },
  // ESLint has about 400 files.
  'npm ci': {
    setup: `cp -r /srv/node-project/node_modules/eslint package
      echo '{"name":"e","version":"1.0.0"}' >package/package.json; tar czf e.tgz package
      echo '{"dependencies":{"e":"file:e.tgz"}}' >package.json
      echo offline=true audit=false fund=false update-notifier=false | xargs -n1 >.npmrc; npm install -s`,
    command: 'npm ci -s',
    check: 'diff -r package node_modules/e',
  },
  venv: {
    reset: 'rm -rf v',
    command: 'python3 -m venv v',
    check: 'v/bin/python -c "import pip"',
  },
  cmake: {
    setup: String.raw`printf '%s\n' 'cmake_minimum_required(VERSION 3.20)' 'project(a C)' \
        'include(CheckIncludeFile)' 'check_include_file(poll.h HAVE_POLL)' \
        'check_include_file(netdb.h HAVE_NETDB)' 'add_executable(a a.c)' >CMakeLists.txt
      echo 'int main(void) { return 0; }' >a.c`,
    reset: 'rm -rf b',
    command: 'cmake -B b',
    check: '[ -s b/Makefile ]',
  },
  rm: workloads.rm,
  configure: workloads.configure,
} as const satisfies Record<string, Workload>;

describe('on Wi-Fi', { tags: [...tags, 'debian-root'] }, () => {
  let lab: WorkloadLab;
  let close: () => Promise<void>;

  beforeAll(async () => {
    const context = createContext({ isQuick: false }, []);
    close = context.close;
    lab = await startWorkloadLab({ ...context, log: () => {} }, { hosts: 2 });
    await installRequestTap(lab.lab.host('h2'));
    await addInstallers(lab);
  });
  afterAll(() => close());

  async function count(run: () => Promise<unknown>): Promise<number> {
    await lab.lab.host('h1').setLink('wifi');
    const requests = await recordRequests(lab.lab.host('h2'), async () => void (await run()));
    await lab.lab.host('h1').setLink('none');
    console.log(summarizeRequests(requests));
    return countRoundTrips(requests);
  }

  test.for([
    ['mkdir -p', 30],
    ['npm ci', 1050],
    ['venv', 4800],
    ['cmake', 570],
    ['rm', 1920],
    ['configure', 880],
  ] as const)('a second %s takes at most %i round trips', async ([name, bound]) => {
    const directory = name.replace(' ', '');
    const run = () => lab.time(directory, `dsh -H h2 ${installers[name].command}`);
    await lab.add(directory, installers[name]);
    await run();
    expect(await count(run)).toBeLessThanOrEqual(bound);
  });

  test('a new agent imports a cached PyTorch in 200', { tags: ['conda:pytorch'] }, async () => {
    const prefix = condaPrefix('pytorch');
    attachDirectory(lab.lab.host('h1'), prefix, prefix);
    const run = () => lab.run(`dsh -H h2 ${prefix}/bin/python -c 'import torch'`);
    await run();
    // Whether the libraries exhaust the prefetch budget depends on timing.
    for (let attempt = 0; attempt < 3; attempt += 1) {
      await lab.stopAgent();
      expect(await count(run)).toBeLessThanOrEqual(200);
    }
  });
});

/** Gives the caller this system's npm, and the part of Python that only the default root filesystem has. */
async function addInstallers({ lab }: WorkloadLab): Promise<void> {
  const caller = lab.host('h1');
  const npmProgram = realpathSync((await execa`sh -c ${'command -v npm'}`).stdout);
  attachDirectory(caller, join(npmProgram, '../..'), '/opt/npm');
  attachDirectory(caller, `${projectDirectory}/build/debian/usr`, '/mnt');
  const script = `ln -s /opt/npm/bin/npm-cli.js /usr/local/bin/npm; cd /mnt
    cp -R --parents share/python-wheels lib/python3*/ensurepip /usr; cd /; umount /mnt`;
  await runOn(lab, 'h1', ['sh', '-ec', script]);
}
