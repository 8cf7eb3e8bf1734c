/**
 * Sets up the lab (the simulated cluster) for the kernel benchmarks: five hosts with 40 % of a CPU
 * each, and a Linux source tree configured with tinyconfig. A build of that tree compiles about 400
 * files.
 */
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { execa } from 'execa';
import type { Lab } from '../lab/cluster.ts';
import { projectDirectory } from '../lab/project-paths.ts';
import { hideDirectoryOn, killAgents, runOn, startBenchLab, warmUp } from './bench-lab.ts';
import type { BenchContext } from './context.ts';
import { makeCommand, type SourceTree } from './source-tree.ts';

/** The requirements of the kernel benchmarks, for `BenchContext.hasRequirements`. */
export const kernelRequirements = [
  'root',
  'iproute2',
  'make',
  'xz-utils',
  'linux-source',
  'flex',
  'bison',
  'bc',
];

/** The description of this setup in result rows. */
export const KERNEL_BUILD_TITLE = 'Linux, tinyconfig, 5 nodes with 40 % of a CPU each';
const QUOTA_PERCENT = 40;
const LINKER_PLUGIN_DIRECTORY = '/usr/lib/bfd-plugins';

/** A running lab with an unpacked kernel tree. */
export interface KernelLab {
  readonly lab: Lab;
  /** The hosts that only compile: all except h1, which runs make. */
  readonly nodes: readonly string[];
  readonly kernel: KernelTree;
  /** The tree whose build is timed: the whole kernel, or one small directory with `--quick`. */
  readonly tree: SourceTree;
}

/** Starts the hosts, unpacks and configures the kernel, and opens dsh's channels. */
export async function startKernelLab(context: BenchContext): Promise<KernelLab> {
  const lab = await startBenchLab(context, {
    hosts: 5,
    quotaPercent: context.fullOrQuick(QUOTA_PERCENT, 100),
  });
  context.log('unpacking the kernel');
  const kernel = await unpackKernel(lab);
  const subtree = kernel.subtree('init');
  await buildKernelHelpers(lab, subtree);
  const nodes = ['h2', 'h3', 'h4', 'h5'];
  if (existsSync(LINKER_PLUGIN_DIRECTORY)) await hideLinkerPlugins(context, lab);
  await warmUp(lab, 'h1', nodes);
  return { lab, nodes, kernel, tree: context.isQuick ? subtree : kernel };
}

/**
 * Hides the linker plugins. If LLVM is installed, nm(1) loads LLVM's plugin for every object file,
 * and each load takes as much of h1's CPU time as compiling a small file. To hide the plugins,
 * every host mounts the same empty directory over them, so the hosts still share all files.
 */
async function hideLinkerPlugins({ directory }: BenchContext, lab: Lab): Promise<void> {
  const empty = `${directory}/empty`;
  mkdirSync(empty);
  for (const { name } of lab.hosts) {
    await runOn(lab, name, ['mount', '--bind', empty, LINKER_PLUGIN_DIRECTORY]);
  }
}

/** Hides the source tree from all hosts but h1 during `work`. The compiler, system headers and /tmp stay shared. */
export async function withForwardedTree<T>(
  { lab, nodes, kernel }: KernelLab,
  work: () => Promise<T>,
): Promise<T> {
  const unhide = await hideDirectoryOn(lab, nodes, kernel.directory);
  await killAgents(lab.host('h1'));
  const result = await work();
  await killAgents(lab.host('h1'));
  await unhide();
  return result;
}

interface KernelTree extends SourceTree {
  /** Returns the same tree with only one subdirectory as the build target. */
  subtree(subdirectory: string): SourceTree;
}

/**
 * Unpacks the source from Debian's linux-source package into build/, unless it is already unpacked,
 * and configures it.
 *
 * @param lab Provides the environment for `make`. That environment marks `make` as one of the lab's
 *   processes, so destroying the lab after an interruption kills it too.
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
  const whole = createSourceTree(directory, 'all', 'vmlinux');
  const subtree = (subdirectory: string): SourceTree =>
    createSourceTree(directory, `${subdirectory}/`, `${subdirectory}/built-in.a`);
  return { ...whole, subtree };
}

/**
 * Builds the helper programs of the kernel's build system, using all CPUs without a quota. `make
 * clean` preserves these programs, so the timed builds do not compile them again.
 */
async function buildKernelHelpers(lab: Lab, tree: SourceTree): Promise<void> {
  const environment = lab.environment(lab.hosts[0]!.name);
  const command = tree.makeCommand({ jobs: availableParallelism() });
  await execa({ cwd: tree.directory, env: environment, extendEnv: false, input: '' })`${command}`;
}

/** Unpacks under a temporary name, so that an interrupted run does not leave an incomplete tree. */
async function unpack(archive: string, directory: string): Promise<void> {
  const partial = `${directory}.partial`;
  rmSync(partial, { recursive: true, force: true });
  mkdirSync(partial, { recursive: true });
  await execa`tar -xf ${archive} -C ${partial} --strip-components=1`;
  renameSync(partial, directory);
}

function createSourceTree(directory: string, target: string, finalOutput: string): SourceTree {
  return {
    directory,
    makeCommand: (options) => makeCommand(options, target, 'gcc'),
    clean: () => execa({ cwd: directory })`make -s clean`,
    finalOutput,
  };
}
