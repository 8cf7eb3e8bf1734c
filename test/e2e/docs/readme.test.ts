/**
 * Runs the commands in README.md as a new user would, on three hosts without a shared filesystem.
 */
import { execa } from 'execa';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { unpackSource } from '../../../tools/bench/source-tree.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { type FreshHosts, startFreshHosts } from '../../fixtures/fresh-hosts.ts';
import { installNodeJs } from '../../fixtures/npm-package.ts';
import { readDocSection } from '../../fixtures/doc-section.ts';
import { idleNvidiaSmi } from '../../fixtures/scripted-gpus.ts';

const hosts = ['newton', 'kepler', 'curie'];
const CLONE = '/home/anna/my dsh';
const readBlocks = (heading: string): readonly string[] =>
  readDocSection('README.md', heading).blocks;

let fresh: FreshHosts;

describe('an ordinary user who follows the README', {
  tags: [
    'namespaces',
    'iproute2',
    'openssh-server',
    'debian-root',
    'other-debian-root',
    'dpkg-dev',
    'source:lua5.4',
  ],
}, () => {
  let installOutput: string;
  beforeAll(async () => {
    // curie runs a different Debian release and has no compiler.
    fresh = await startFreshHosts(hosts, { otherReleaseHost: 'curie' });
    await addProgram('kepler', 'nvidia-smi', idleNvidiaSmi());
    await installNodeJs(fresh, 'newton', '/usr/local');
    await provideClone();
    installOutput = await runScript(
      `umask 077; cd '${CLONE}'\n${readBlocks('Quick start').join('')}`,
    );
  });
  afterAll(async () => fresh.close());

  test('first runs commands without a cluster', () => {
    expect(readBlocks('Quick start')[0]).toMatch(/^dsh -H /m);
    expect(installOutput).not.toContain('npm warn install-scripts');
    expect(installOutput).toMatch(/^kepler\n[^]*^README\.md$[^]*no problems/m);
  });

  test('gets a working cluster from the installation commands', () => {
    expect(installOutput).toMatch(/^3 nodes, \d+ checks: no problems$/m);
    expect(installOutput).toMatch(/^(newton|kepler|curie)$/m);
  });

  test('builds Lua with dsh-make, partly on remote nodes, with the same object files as make', async () => {
    await unpackSource('lua5.4', `${fresh.shared}/lua`);
    const [dshMake] = readBlocks('dsh')[0]!.split('\n');
    await runScript(`cp -r ${fresh.shared}/lua lua`);
    await runScript('cd lua/src; make -s -j2; mkdir ~/expected; cp *.o ~/expected; make -s clean');

    await runScript(`cd lua/src; ${dshMake}`);

    const sumsIn = (directory: string) => runScript(`cd ${directory}; sha256sum *.o`);
    expect(await sumsIn('lua/src')).toBe(await sumsIn('expected'));
    expect(await runScript("cd lua/src; make -q all; ./lua -e 'print(6 * 7)'")).toBe('42\n');
    const jobs = await runScript('dshctl jobs --finished -n 100');
    expect(jobs).toMatch(/ anna +succeeded +(kepler|curie)( +\S+){3} +0 +gcc .* -c /);
  });

  test('runs the examples', async () => {
    await addProgram('newton', 'python', 'echo "$1 on GPU $CUDA_VISIBLE_DEVICES"');
    const project = `mkdir p; cd p; echo 'int main(void) {}' >a.c; echo 'a: a.o' >Makefile
        printf '#!/bin/sh\necho simulated' >simulate; chmod +x simulate`;
    const [examples] = readBlocks('dsh');
    const printed = await runScript(`${project}\n${examples}`);
    expect(printed).toMatch(/^cc +a\.o +-o a$/m);
    expect(printed).toContain('simulated\n');
    expect(printed).toContain('train.py on GPU 0\n');
  });

  test('runs the demo in the clone', async () => {
    const [demo, tests] = readBlocks('dsh')[1]!.split('\n');
    const printed = await runScript(`umask 077; cd '${CLONE}'; ${demo}`);
    expect(printed).toMatch(/^(beta|gamma) compiled \w+\.c$/m);
    expect(tests).toMatch(/^npm test /);
  });

  test('can use the original workflow after root has set it up', async () => {
    const [clusterFile, commands] = readBlocks('The original workflow');
    const [keygen, start, listLoads, printBest, run] = commands!.split('\n');
    const staged = `${fresh.shared}/root`;
    await asRoot('newton', `make -s -C '${CLONE}' install DESTDIR=${staged}`);
    for (const host of hosts) await asRoot(host, `cp -a ${staged}/usr/local/. /usr/local`);
    await asRoot('newton', `mkdir /etc/dsh; printf '${clusterFile}' >/etc/dsh/cluster`);
    await asRoot(
      'newton',
      `${keygen}\nfor h in kepler curie; do tar -C /etc -c dsh | ssh $h tar -C /etc -x; done`,
    );
    for (const host of hosts) await asRoot(host, start!);

    await waitUntil('newton to list all nodes', async () => {
      const loads = await runScript(listLoads!, 'ben');
      return hosts.every((host) => loads.includes(`${host} ok `));
    });
    expect(await runScript(printBest!, 'ben')).toMatch(/^(newton|kepler|curie) .*\n$/);
    expect(await runScript(run!, 'ben')).toMatch(/^(newton|kepler|curie)\n$/);
    expect(await runScript('dsh -H kepler hostname', 'ben')).toBe('kepler\n');
  });
});

/** Runs a script in a login shell, expects every command to succeed, and returns stdout and stderr. */
async function runScript(
  script: string,
  user: 'anna' | 'ben' | 'root' = 'anna',
  host = 'newton',
): Promise<string> {
  const options = { user, timeoutMs: 450_000 };
  const { status, stdout, stderr } = await fresh.run(host, `set -e\n${script}`, options);
  expect({ status }, stderr + stdout).toEqual({ status: 0 });
  return stdout + stderr;
}

function asRoot(host: string, script: string): Promise<string> {
  return runScript(script, 'root', host);
}

/**
 * Copies the unbuilt source tree to newton. It includes node_modules, because the hosts cannot
 * reach a registry.
 */
async function provideClone(): Promise<void> {
  const pack = 'tar -c --exclude=./.git --exclude=./build --exclude=./dist .';
  const unpack = `mkdir "$0" && tar -x -C "$0" && chown -R anna: "$0"`;
  const onNewton = fresh.lab.host('newton').wrapCommand(['sh', '-c', unpack, CLONE]);
  await execa('sh', ['-c', `${pack} | "$@"`, 'sh', ...onNewton], { cwd: projectDirectory });
}

async function addProgram(host: string, name: string, text: string): Promise<void> {
  const path = `/usr/local/bin/${name}`;
  await asRoot(host, `cat >${path} <<'END'\n#!/bin/sh\n${text}\nEND\nchmod 755 ${path}`);
}
