/**
 * The lab of the build benchmarks: hosts with CPU quotas and separate root filesystems, on which an
 * ordinary user builds the source tree `~/work/source`. h1 is the caller.
 */
import { execa } from 'execa';
import type { BenchContext } from '../context.ts';
import { BUILD_TIMEOUT_MS, unpackSource } from '../source-tree.ts';
import { asUser, USER, WORKING_DIRECTORY } from '../user-session.ts';
import { startWorkloadLab, type WorkloadLab, type WorkloadLabOptions } from '../workload-lab.ts';

/** A running lab. Scripts run in the source tree, by default on h1, and throw if a command fails. */
export interface BuildLab extends Pick<WorkloadLab, 'lab' | 'clearCaches' | 'stopAgent'> {
  /** Runs `dshctl up` for all hosts as the user. The lab must have been started with `isBare`. */
  bringUp(options?: { readonly isSubmitOnly?: boolean }): Promise<void>;
  /** Runs a bash script, and returns its output. */
  run(script: string, host?: string): Promise<string>;
  /** Runs a bash script outside the host's CPU quota, so that preparations take less time. */
  runWithoutQuota(script: string, host?: string): Promise<string>;
  /** Returns the path at which this process can access a host's source tree. */
  locateTree(host?: string): string;
  /** Replaces a host's source tree. `fill` receives the path of an empty directory. */
  replaceTree(fill: (directory: string) => Promise<unknown>, host?: string): Promise<void>;
}

/** What the lab needs, for `BenchContext.hasRequirements`. */
export const buildLabRequirements = ['root', 'iproute2', 'workload-root'];

const TREE = `${WORKING_DIRECTORY}/source`;
const CLUSTER_FILE = '~/.config/dsh/cluster';

/** Starts the lab, which is destroyed when the context closes. */
export async function startBuildLab(
  context: BenchContext,
  options: WorkloadLabOptions & { readonly quotaPercent: number },
): Promise<BuildLab> {
  const { lab, clearCaches, stopAgent, run: runInHome } = await startWorkloadLab(context, options);
  const findPid = (host: string): string => `${lab.host(host).pid('sshd')}`;
  const locateTree = (host = 'h1'): string => `/proc/${findPid(host)}/root${TREE}`;
  const env = { ...lab.environment('h1'), HOME: `/home/${USER}`, LANG: 'C.UTF-8' };
  const toArguments = (script: string) => [...asUser, 'env', '-C', TREE, 'bash', '-ec', script];
  const run = async (argv: readonly string[]): Promise<string> =>
    (await execa({ env, extendEnv: false, input: '', timeout: BUILD_TIMEOUT_MS })`${argv}`).stdout;
  return {
    lab,
    clearCaches,
    stopAgent,
    locateTree,
    async bringUp({ isSubmitOnly } = {}) {
      const nodes = lab.hosts.slice(1).map(({ name }) => name);
      await runInHome(`[ ! -e ${CLUSTER_FILE} ] || sed -i 's/ cpus=0//' ${CLUSTER_FILE}
        dshctl up ${isSubmitOnly ? '--submit-only' : ''} ${nodes.join(' ')}`);
    },
    run: (script, host = 'h1') => run(lab.host(host).wrapCommand(toArguments(script))),
    runWithoutQuota: (script, host = 'h1') =>
      run(['nsenter', '--all', '--target', findPid(host), ...toArguments(script)]),
    async replaceTree(fill, host) {
      const tree = locateTree(host);
      await execa`rm -rf ${tree}`;
      await execa`mkdir ${tree}`;
      await fill(tree);
      await execa`chown -R --reference=${tree}/.. ${tree}`;
    },
  };
}

/** Makes a Debian source package the source tree of h1. */
export async function installSource({ lab, replaceTree }: BuildLab, name: string): Promise<void> {
  // dpkg-source resolves symlinks, so it cannot write through /proc/PID/root.
  const staged = await unpackSource(name, `${lab.directory}/../source`);
  await replaceTree((tree) => execa`cp -a ${staged}/. ${tree}`);
}
