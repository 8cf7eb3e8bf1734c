/** Formats the lines that end a build: where it ran, and why if that was mostly the local node. */
import { formatCount, formatDuration } from '../core/text/quantity.ts';
import { LOCAL_NODE, type LocalReason } from '../core/wire/build-log.ts';
import type { NodeStatus } from '../core/wire/node-status.ts';
import {
  addTo,
  countFinished,
  type FinishedBuild,
  formatNode,
  sumRemoteCpuMs,
} from './progress.ts';

/** The remote share of the CPU time below which a build counts as mostly local. */
const REMOTE_SHARE_MIN = 0.3;
const LISTED_NODES_MAX = 8;

const explanations: Record<Exclude<LocalReason, 'recursive'>, string> = {
  short: 'most of the work was in short commands or in the build tool itself',
  new: 'the first recipe of each kind runs locally, so that it can be measured',
  placement: 'the other nodes were busier, slower to reach or still warming up (see dshctl status)',
  pinned: 'similar recipes have left a process running or needed the local node in the last day',
  background: 'the recipes start background processes',
  requested: 'DSH_LOCAL is set',
  native: 'options such as -march=native depend on the local CPU; name the CPU instead',
  paths:
    'the recipes write to system directories, or use named pipes or node-local paths such as /run',
  localhost: 'the recipes refer to localhost',
  privileges: 'the recipes use fakeroot, sudo, ssh or a container',
  input: 'the recipes have unread input or use the jobserver or other inherited descriptors',
  sccache: 'sccache compiles in its local server; use ccache or no cache to distribute the build',
};

/** Returns a line such as `412 recipes in 48s (9m6s CPU): kepler 190, curie 171, local 51`. */
export function formatSummary(build: FinishedBuild): string {
  const counts = [...build.finishedCounts].toSorted(([, one], [, other]) => other - one);
  const cells = counts
    .slice(0, LISTED_NODES_MAX)
    .map(([node, count]) => `${formatNode(node)} ${count}`);
  if (cells.length < counts.length) {
    cells.push(formatCount(counts.length - cells.length, 'other node'));
  }
  const elapsed = formatDuration(build.endMs - build.startMs);
  const cpu = formatDuration(build.localCpuMs + sumRemoteCpuMs(build));
  return `${formatCount(countFinished(build), 'recipe')} in ${elapsed} (${cpu} CPU): ${cells.join(', ')}`;
}

/** Returns whether so little was distributed that the user should learn why. */
export function isMostlyLocal(build: FinishedBuild): boolean {
  return getRemoteShare(build) < REMOTE_SHARE_MIN;
}

/** The cluster after the build, without the nodes that the user has excluded. Undefined if no daemon is running. */
type ClusterNodes = readonly Pick<NodeStatus, 'name' | 'self' | 'state' | 'cpus'>[] | undefined;

/** Returns one line with the main reason why a build was mostly local. */
export function explainLocalBuild(build: FinishedBuild, nodes: ClusterNodes): string {
  const share = getRemoteShare(build);
  const amount = share === 0 ? 'nothing' : `only ${Math.ceil(share * 100)}% of the CPU time`;
  const reason = findMainReason(build);
  const isUnrestricted = reason === 'placement' || reason === 'new';
  const capacityProblem = isUnrestricted ? explainCapacity(build, nodes) : undefined;
  return `${amount} was distributed: ${capacityProblem ?? explanations[reason]}`;
}

function getRemoteShare(build: FinishedBuild): number {
  const remoteCpuMs = sumRemoteCpuMs(build);
  return remoteCpuMs === 0 ? 0 : remoteCpuMs / (remoteCpuMs + build.localCpuMs);
}

/** Returns the reason that accounts for the most local CPU time. */
function findMainReason({ finished, localCpuMs }: FinishedBuild): keyof typeof explanations {
  const totalsMs = new Map<keyof typeof explanations, number>([['short', localCpuMs]]);
  for (const { node, reason, cpuMs, startMs, endMs } of finished) {
    if (node !== LOCAL_NODE || reason === 'recursive') continue;
    addTo(totalsMs, 'short', -cpuMs);
    // The CPU time of sccache's server is not the command's.
    addTo(totalsMs, reason, reason === 'sccache' ? endMs - startMs : cpuMs);
  }
  const largestFirst = [...totalsMs].toSorted(([, one], [, other]) => other - one);
  const [mainReason] = largestFirst[0]!;
  return mainReason;
}

function explainCapacity({ activeMax }: FinishedBuild, nodes: ClusterNodes): string | undefined {
  if (!nodes) return 'dshd is not running; create a cluster with dshctl up, or run dshctl doctor';
  const others = nodes.filter(({ self }) => !self);
  if (!others[0]) return 'the cluster has no other node, or all are excluded';
  if (others.every(({ state }) => state !== 'ok')) {
    return `no other node is available (${others[0].name}: ${others[0].state}; see dshctl status)`;
  }

  const localCpus = nodes.find(({ self }) => self)?.cpus ?? 1;
  if (activeMax > Math.ceil(localCpus)) return undefined;
  return `the build ran at most ${formatCount(activeMax, 'recipe')} at a time`;
}
