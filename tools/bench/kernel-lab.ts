/** Five hosts of 40 % of a CPU, and the Linux kernel in its smallest configuration to build on them: some 400 compiles. */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { execa } from 'execa';
import type { Lab } from '../lab/cluster.ts';
import { endTrees } from '../lab/process-table.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import { findAgents, hideOn, runOn, startBenchLab, warmUp } from './bench-lab.ts';
import type { Setting } from './context.ts';
import { makeWords, type SourceTree } from './source-tree.ts';

/** For `Setting.has`. */
export const kernelNeeds = [
  'root',
  'iproute2',
  'make',
  'xz-utils',
  'linux-source',
  'flex',
  'bison',
  'bc',
];

export const KERNEL_BUILD = 'Linux, tinyconfig, 5 hosts of 40 % of a CPU';
const QUOTA_PERCENT = 40;
const LINKER_PLUGINS = '/usr/lib/bfd-plugins';

export interface KernelLab {
  readonly lab: Lab;
  /** All hosts but h1, where make runs. */
  readonly nodes: readonly string[];
  readonly kernel: KernelTree;
  /** What is built: all of the kernel, or a small part if the run is quick. */
  readonly tree: SourceTree;
}

export async function startKernelLab(setting: Setting): Promise<KernelLab> {
  const lab = await startBenchLab(setting, {
    hosts: 5,
    quotaPercent: setting.count(QUOTA_PERCENT, 100),
  });
  setting.say('unpacking the kernel');
  const kernel = await unpackKernel(lab);
  const part = kernel.part('init');
  await buildOnce(lab, part);
  const nodes = ['h2', 'h3', 'h4', 'h5'];
  if (existsSync(LINKER_PLUGINS)) await hidePlugins(setting, lab);
  await warmUp(lab, 'h1', nodes);
  return { lab, nodes, kernel, tree: setting.isQuick ? part : kernel };
}

/**
 * With LLVM installed, nm(1) loads its plugin for each object. That costs h1 as much as a small compile. All hosts get
 * the same empty folder instead, since they must go on to share all files.
 */
async function hidePlugins({ directory }: Setting, lab: Lab): Promise<void> {
  const empty = `${directory}/empty`;
  mkdirSync(empty);
  for (const { name } of lab.hosts) {
    await runOn(lab, name, ['mount', '--bind', empty, LINKER_PLUGINS]);
  }
}

/** Hides the source tree from all hosts but h1 during `work`. The compiler, system headers and /tmp stay shared. */
export async function withTreeUnshared<T>(
  { lab, nodes, kernel }: KernelLab,
  work: () => Promise<T>,
): Promise<T> {
  const show = await hideOn(lab, nodes, kernel.directory);
  await endTrees(findAgents(lab.host('h1')));
  const result = await work();
  await endTrees(findAgents(lab.host('h1')));
  await show();
  return result;
}

interface KernelTree extends SourceTree {
  /** The same tree, of which one folder alone is built. */
  part(folder: string): SourceTree;
}

/**
 * Unpacks the source that Debian's package linux-source has installed, unless it is there already.
 *
 * @param lab ends what this starts, if it is interrupted; so too below.
 */
async function unpackKernel(lab: Lab): Promise<KernelTree> {
  const sources = '/usr/src';
  const archive = readdirSync(sources).find((name) => /^linux-source-.*\.tar\.xz$/.test(name));
  if (archive === undefined) throw new Error(`${sources} has no linux-source-….tar.xz`);
  const directory = `${projectDirectory}/build/${archive.replace('.tar.xz', '')}`;
  const environment = lab.environment(lab.hosts[0]!.name);
  if (!existsSync(directory)) await unpack(`${sources}/${archive}`, directory);
  await execa({
    cwd: directory,
    env: environment,
    extendEnv: false,
    input: '',
  })`make -s tinyconfig`;
  const whole = treeOf(directory, 'all', 'vmlinux');
  const part = (folder: string): SourceTree =>
    treeOf(directory, `${folder}/`, `${folder}/built-in.a`);
  return { ...whole, part };
}

/** This makes the programs that the build itself needs, which `clean` keeps, with all that this machine has. */
async function buildOnce(lab: Lab, { directory, make }: SourceTree): Promise<void> {
  const environment = lab.environment(lab.hosts[0]!.name);
  const command = make({ jobs: availableParallelism() });
  await execa({ cwd: directory, env: environment, extendEnv: false, input: '' })`${command}`;
}

/** Under another name first: an interrupted unpacking must not be taken for the tree. */
async function unpack(archive: string, directory: string): Promise<void> {
  const partial = `${directory}.partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true });
  await execa`tar -xf ${archive} -C ${partial} --strip-components=1`;
  renameSync(partial, directory);
}

function treeOf(directory: string, target: string, product: string): SourceTree {
  return {
    directory,
    make: (call) => makeWords(call, target, 'gcc'),
    clean: () => execa({ cwd: directory })`make -s clean`,
    product,
  };
}
