/** One cluster of the `scaling` benchmark: a submit-only caller and its nodes, in their own lab. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { locateCgroups } from '../../../src/core/proc/cgroups.ts';
import { readArguments, readProcess } from '../../lab/process-table.ts';
import { startDistccContender } from '../baselines/distcc.ts';
import { runOn } from '../bench-lab.ts';
import { type BuildLab, installSource, startBuildLab } from '../builds/build-lab.ts';
import type { BenchContext } from '../context.ts';
import { USER } from '../user-session.ts';
import { type CompileCost, findImbalance, measureCompiles } from './compile-cost.ts';
import type { ScalingSample } from './results.ts';

/** A running cluster with warm caches. */
export interface ScalingCluster {
  /**
   * Builds with dsh-make and then with distcc.
   *
   * @throws If a tool repeatedly fails to use all nodes.
   */
  measure(): Promise<ScalingSample>;
}

const JOBS_PER_NODE = 2;
const ATTEMPTS_MAX = 6;
const SOURCE_FILE = 'src/lstate.c';
const MAKEFILE = `all: $(patsubst %.c,%.o,$(wildcard *.c))
%.o: %.c; $(CC) -O2 -g -MD -I../src -c $< -o $@`;

/** Starts a cluster, which is destroyed when the context closes. */
export async function startScalingCluster(
  context: BenchContext,
  nodeCount: number,
): Promise<ScalingCluster> {
  const lab = await startLab(context, nodeCount);
  const jobs = JOBS_PER_NODE * nodeCount;
  const count = context.fullOrQuick(48, Math.max(4, jobs));
  const [distcc] = (await startDistccContender(lab.lab)).modes;
  const makeCommands = {
    dsh: 'dsh-make CC=gcc',
    distcc: `DISTCC_FALLBACK=0 ${distcc.make('gcc', jobs)}`,
  };

  async function build(tool: 'dsh' | 'distcc'): Promise<CompileCost> {
    // With unchanged sources, a smaller cluster would have more of them cached.
    await lab.runWithoutQuota(`mkdir -p ${tool}; cd ${tool}; rm -f *; echo '${MAKEFILE}' >Makefile
      for i in {1..${count}}; do echo "// $EPOCHREALTIME" | cat - ../${SOURCE_FILE} >unit$i.c; done`);
    const command = `${makeCommands[tool]} -s -j${jobs} -C ${tool}`;
    const cost = await measureCompiles(lab, { command, count, isDsh: tool === 'dsh' });
    await lab.runWithoutQuota(`for i in {1..${count}}; do test -s ${tool}/unit$i.o; done`);
    return cost;
  }

  async function buildOnAllNodes(tool: 'dsh' | 'distcc'): Promise<CompileCost> {
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt += 1) {
      const mountsBefore = listMounts(lab);
      const cost = await build(tool);
      const problem =
        findImbalance(cost, count) ??
        (tool === 'dsh' ? findDshProblem(lab, cost, mountsBefore) : undefined);
      if (!problem) return cost;
      context.log(`cluster of ${nodeCount}: discarding a build by ${tool}, because ${problem}`);
    }
    throw new Error(`${tool} had no valid build in ${ATTEMPTS_MAX} attempts; try an idle host`);
  }

  await build('dsh');
  return {
    measure: async () => ({
      nodeCount,
      dsh: await buildOnAllNodes('dsh'),
      distcc: await buildOnAllNodes('distcc'),
    }),
  };
}

async function startLab(context: BenchContext, nodeCount: number): Promise<BuildLab> {
  const directory = `${context.directory}/${nodeCount}`;
  mkdirSync(directory);
  const options = { hosts: 1 + nodeCount, quotaPercent: 100, isBare: true };
  const lab = await startBuildLab({ ...context, directory }, options);
  prioritizeCaller(lab);
  // On the overlay root, files have another device number than their directories, unlike on a disk.
  const moveHome = `mount -t tmpfs none /mnt; cp -a /home/${USER}/. /mnt; mount --move /mnt /home/${USER}`;
  await runOn(lab.lab, 'h1', ['sh', '-ec', moveHome]);
  await installSource(lab, 'lua5.4');
  // dsh could take a busy host for a slow link, and compress on only some connections.
  await lab.run('echo Compression no >>~/.ssh/config');
  await lab.bringUp({ isSubmitOnly: true });
  return lab;
}

/**
 * Gives the caller 100 times a node's CPU weight. A real caller has its own CPU, whereas this one
 * would get a smaller share of the physical host with each node.
 */
function prioritizeCaller({ lab }: BuildLab): void {
  const cgroups = readFileSync(`/proc/${lab.host('h1').pid('sshd')}/cgroup`, 'utf8');
  const mounts = readFileSync('/proc/self/mountinfo', 'utf8');
  const { cpu, unified } = locateCgroups(cgroups, mounts, '/sys');
  if (cpu[0]) writeFileSync(`${cpu[0]}/cpu.shares`, '102400');
  else writeFileSync(`${unified[0]}/cpu.weight`, '10000');
}

/** Returns the PIDs of each node's remote filesystems. */
function listMounts({ lab }: BuildLab): number[][] {
  return lab.hosts.slice(1).map((host) => {
    const processes = host
      .processes()
      .filter(({ pid }) => readArguments(pid).join(' ').includes('dsh-files mount '));
    // A mount's helpers are forks with the same arguments.
    return processes
      .filter((each) => !processes.some(({ pid }) => pid === readProcess(each.pid)?.parent))
      .map(({ pid }) => pid);
  });
}

/** Returns why a build was not a remote one with exactly one warm mount per node, if so. */
function findDshProblem(
  lab: BuildLab,
  cost: CompileCost,
  mountsBefore: readonly number[][],
): string | undefined {
  const mounts = listMounts(lab);
  if (mounts.some(({ length }) => length !== 1)) {
    return `the nodes have ${mounts.map(({ length }) => length).join(', ')} mounts`;
  }
  if (mounts.join() !== mountsBefore.join()) return 'a mount has started or stopped';
  return cost.cpuMsByRole['make and its children'] > cost.compilerMs / 4
    ? 'the caller has done much of the work'
    : undefined;
}
