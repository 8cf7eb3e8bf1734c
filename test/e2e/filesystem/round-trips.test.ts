/**
 * Bounds the round trips and the bytes that everyday commands need. On a slow link, these decide a
 * command's time, and unlike that time they hardly depend on the load of this system.
 */
import { cpSync, realpathSync } from 'node:fs';
import { join } from 'node:path';
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { runOn } from '../../../tools/bench/bench-lab.ts';
import { createContext } from '../../../tools/bench/context.ts';
import { startWorkloadLab, type WorkloadLab } from '../../../tools/bench/workload-lab.ts';
import type { LinkName } from '../../../tools/lab/link.ts';
import {
  countRoundTrips,
  type FileRequest,
  installRequestTap,
  recordRequests,
  summarizeRequests,
} from '../../../tools/lab/round-trips.ts';
import { type WorkloadName, workloads } from '../../../tools/lab/workloads.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';

const tags = ['namespaces', 'iproute2', 'openssh-server', 'fuse', 'tap-devices', 'workload-root'];
const MEGABYTE = 1_000_000;

/** dsh does not trust a timestamp that is too recent to reveal a change. */
const ageFiles = 'sleep 3';

let lab: WorkloadLab;

describe('on hosts that share nothing', { tags }, () => {
  let close: () => Promise<void>;

  beforeAll(async () => {
    const context = createContext({ isQuick: false }, []);
    close = context.close;
    lab = await startWorkloadLab({ ...context, log: () => {} }, { hosts: 2 });
    await installRequestTap(lab.lab.host('h2'));
    for (const name of new Set(bounds.map(([workload]) => workload))) {
      await lab.add(name, workloads[name]);
    }
    // This writes Python's bytecode.
    await lab.time('pytest', workloads.pytest.command);
    await lab.run(`mkdir checkout; head -c 8M /dev/urandom >checkout/large
      head -c 4M /dev/urandom | split -b 20K - checkout/small-; ${ageFiles}`);
  });
  afterAll(() => close());

  const bounds: readonly [WorkloadName, keyof typeof preparations, number][] = [
    ['true', 'the first time', 20],
    ['true', 'after the agent restarts', 20],
    ['gcc', 'the first time', 120],
    ['gcc', 'after the agent restarts', 40],
    ['git', 'after the agent restarts', 120],
    ['pandas', 'after the agent restarts', 120],
    ['eslint', 'after the agent restarts', 120],
    ['tsc', 'after the agent restarts', 120],
    ['pytest', 'when repeated', 130],
    ['cargo', 'when repeated', 140],
    ['tar', 'when repeated', 3600],
    ['read', 'after the agent restarts', 30],
  ];

  test.for(bounds)('%s, %s, takes at most %i round trips', async ([name, state, bound]) => {
    await preparations[state](name);
    const requests = await record(name, 'wifi');
    console.log(`${name}, ${state}: ${summarizeRequests(requests)}`);
    expect(countRoundTrips(requests)).toBeLessThanOrEqual(bound);
  });

  describe('with its outputs on the node', () => {
    const { blocks } = readDocSection('docs/slow-links.md', 'Keep outputs on the node');
    const [cargo, npm] = blocks[0]!.replaceAll('kepler', 'h2').split('\n');
    const run = (script: string) => lab.run(`cd outputs; ${script}`);

    beforeAll(async () => {
      const npmProgram = realpathSync((await execa`sh -c ${'command -v npm'}`).stdout);
      const root = `/proc/${lab.lab.host('h1').pid('sshd')}/root`;
      cpSync(join(npmProgram, '../..'), `${root}/opt/npm`, { recursive: true });
      await runOn(lab.lab, 'h1', ['ln', '-s', '/opt/npm/bin/npm-cli.js', '/usr/local/bin/npm']);
      await lab.add('outputs', workloads.cargo);
      await run(`mkdir package; seq 400 | split -l 1 - package/
        echo '{"name":"e","version":"1.0.0"}' >package/package.json; tar czf e.tgz package
        echo '{"dependencies":{"e":"file:e.tgz"}}' >package.json
        echo offline=true audit=false update-notifier=false | xargs -n1 >.npmrc
        npm install --package-lock-only; ${ageFiles}`);
      await lab.lab.host('h1').setLink('wifi');
    });

    test.for([
      ['cargo build', cargo!, 'target target/debug/a', 'a\n'],
      ['npm ci', npm!, 'node_modules cat node_modules/e/aa', '1\n'],
    ] as const)('a second %s takes few round trips', async ([name, command, check, expected]) => {
      await run(`${command}; echo >>src/main.rs`);
      const requests = await recordRequests(lab.lab.host('h2'), () => run(command));
      console.log(`${name}: ${summarizeRequests(requests)}`);
      expect(countRoundTrips(requests)).toBeLessThanOrEqual(50);
      expect(await run(`dsh -H h2 --node-dir ${check}`)).toBe(expected);
    });
  });

  describe('a source file with 500 headers', () => {
    const compile = 'gcc -g -Iinclude -c a.c';
    const run = (script: string) => lab.run(`cd headers; export DSH_EXCLUDE=h1; ${script}`);
    const recordRun = (script: string) => recordRequests(lab.lab.host('h2'), () => run(script));

    beforeAll(() =>
      lab.run(`mkdir -p headers/include/{0..9}; cd headers; echo '#include <stdio.h>' >a.c
        for i in {1..500}; do
          echo "int v$i;" >include/$((i % 10))/$i.h; echo "#include <$((i % 10))/$i.h>"
        done >>a.c
        echo 'all: ; @set -e; $(PREFIX) ${compile}' >Makefile`),
    );

    // The first recipe of its kind runs locally.
    test.for([
      ['dsh-make; dsh-make', 'lan'],
      ['make PREFIX=dsh', 'wifi'],
    ] as const)('takes at most 60 on a cold node: %s, link %s', async ([script, link]) => {
      await lab.clearCaches();
      await lab.lab.host('h1').setLink(link);
      const requests = await recordRun(script);
      console.log(`${script}: ${summarizeRequests(requests)}`);
      expect(requests.length).toBeGreaterThan(0);
      expect(countRoundTrips(requests)).toBeLessThanOrEqual(60);
    });

    test('creates no temporary file on the caller through libtool', async () => {
      await lab.lab.host('h1').setLink('none');
      const make = 'dsh-make PREFIX="./libtool --tag=CC --mode=compile"';
      // These few settings replace a slow run of configure.
      await run(`printf '%s\\n' '#!/bin/bash' build_old_libs=yes objext=o objdir=.libs ECHO=echo to_tool_file_cmd=func_convert_file_noop |
        cat - /usr/share/libtool/build-aux/ltmain.sh | sed '/^ *func_check_version_match$/d' >libtool
        chmod +x libtool; ${make}; rm a.o`);
      const requests = await recordRun(make);
      const created = requests.filter(({ operation }) => operation === 'CREATE');
      const paths = created.map(({ path }) => path).join(' ');
      expect(paths).toContain('/a.o');
      expect(paths).not.toMatch(/\/cc\w+\.s/);
    });
  });

  test('a bind mount is cached although its source has been listed', async () => {
    await lab.run('mkdir -p source bound; touch source/file');
    await runOn(lab.lab, 'h1', ['sh', '-c', 'cd /home/*/work; mount --bind source bound']);
    const script = 'test -e missing; for i in $(seq 50); do test -e bound/file || exit; done';
    const run = () => lab.run(`dsh -H h2 sh -c '${script}'`);
    await lab.stopAgent();
    await run();
    expect(countRoundTrips(await recordRequests(lab.lab.host('h2'), run))).toBeLessThan(10);
    expect(await lab.run('rm source/file; dsh -H h2 ls bound')).toBe('');
  });

  test('the counter sees each of a series of dependent requests, on any link', async () => {
    const script = 'for (let i = 0; i < 50; i++) fs.chmodSync("a.c", 0o600 + i)';
    const run = () => lab.run(`cd gcc; dsh -H h2 node -e '${script}'`);
    await lab.lab.host('h1').setLink('none');
    await run();
    for (const link of ['none', 'wifi'] as const) {
      await lab.lab.host('h1').setLink(link);
      const requests = await recordRequests(lab.lab.host('h2'), run);
      const changes = requests.filter(({ operation }) => operation === 'SETATTR');
      expect(new Set(changes.map(({ roundTrip }) => roundTrip)).size, link).toBe(50);
    }
  });

  test.for([
    ['tar xpf ../files.tar --same-owner', 4],
    ['cp -a ../files .', 3],
    ['git clone -q ../files', 2],
  ] as const)('%s takes %i round trips per file', async ([command, perFile]) => {
    await lab.lab.host('h1').setLink('none');
    await lab.run(`rm -rf unpack; mkdir -p unpack/{files,first,second}; cd unpack/files
      seq 300 | split -l 1; tar cf ../files.tar -C .. files
      [[ '${command}' != git* ]] || { git init -q --template=; git add .
        git -c user.name=a -c user.email=a@example.org commit -qm a; git gc -q; }
      cd ../first; dsh -H h2 ${command}`);
    const requests = await recordRequests(lab.lab.host('h2'), () =>
      lab.run(`cd unpack/second; dsh -H h2 ${command}; diff -r -x .git files ../files`),
    );
    // A clone needs over a hundred for its own files.
    expect(requests.length, summarizeRequests(requests)).toBeLessThan(300 * perFile + 200);
  });

  test('a second file server does not read the compiler again', async () => {
    await lab.lab.host('h1').setLink('none');
    await lab.stopAgent();
    // Commands with different --allow paths use different mounts.
    await lab.run('cd gcc; dsh -H h2 gcc -c a.c; dsh -H h2 --allow . gcc -c a.c');
    const script = `for each in $(grep -lszx serve /proc/[0-9]*/cmdline); do
      sed -n 's/^rchar: //p' $(dirname $each)/io; done | sort -n`;
    const [second, first] = (await lab.run(script)).split('\n').map(Number);
    expect(first).toBeGreaterThan(20 * MEGABYTE);
    expect(second).toBeLessThan(5 * MEGABYTE);
  });

  describe('content that the node has seen is not sent again', () => {
    beforeAll(async () => {
      await lab.lab.host('h1').setLink('none');
      await lab.clearCaches();
      expect(await countBytesToRead('checkout/*')).toBeGreaterThan(12 * MEGABYTE);
    });

    test('as a copy', async () => {
      await lab.run('cp checkout/large copy');
      expect(await countBytesToRead('copy')).toBeLessThan(MEGABYTE / 2);
    });

    test('as a second checkout', async () => {
      await lab.run('cp -R checkout second');
      await lab.stopAgent();
      expect(await countBytesToRead('second/*')).toBeLessThan(MEGABYTE);
    });

    test('as a file that the node has written', async () => {
      await lab.run('dsh -H h2 sh -c "head -c 8M /dev/urandom >written"');
      await lab.stopAgent();
      expect(await countBytesToRead('written')).toBeLessThan(MEGABYTE);
    });
  });
});

/** What happens before the run that counts. Each test starts from empty caches. */
const preparations = {
  'the first time': () => lab.clearCaches(),
  async 'when repeated'(name: WorkloadName) {
    await lab.clearCaches();
    await record(name, 'none');
  },
  async 'after the agent restarts'(name: WorkloadName) {
    await lab.clearCaches();
    await record(name, 'none');
    await lab.stopAgent();
  },
};

/** Runs a workload on h2, checks its result, and returns the node's requests. */
async function record(name: WorkloadName, link: LinkName): Promise<FileRequest[]> {
  await lab.lab.host('h1').setLink(link);
  return recordRequests(lab.lab.host('h2'), async () => {
    expect(await lab.time(name, `dsh -H h2 ${workloads[name].command}`)).toBeDefined();
  });
}

/** Reads files on h2, checks their content, and returns how many bytes h2 has received. */
async function countBytesToRead(files: string): Promise<number> {
  const node = lab.lab.host('h2');
  const before = node.countLinkBytes().down;
  expect(await lab.run(`dsh -H h2 cksum ${files}`)).toBe(await lab.run(`cksum ${files}`));
  return node.countLinkBytes().down - before;
}
