/** The GPU check: compares what a node's daemon reports with what nvidia-smi shows to a job there. */
import { isInSlurmJob } from '../../core/offered-gpus.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { formatCount } from '../../core/text/quantity.ts';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { GPUS_MAX } from '../../core/wire/gpu-list.ts';
import { runProcess } from '../../os/processes/child-process.ts';
import { findNativeProgram } from '../../os/native-programs.ts';
import { TEXT_LENGTH_MAX } from '../../ssh/remote-dshctl.ts';
import type { RemoteShell } from '../../ssh/shell-options.ts';
import type { NodeFacts } from './facts.ts';

/** What nvidia-smi has shown in a job. */
export interface JobGpus {
  readonly count: number;
  /** Why it has listed no GPU, or empty. */
  readonly error: string;
}

/** Returns the problem with a node's GPUs and its fix, if there is one. */
export function checkGpus(
  node: string,
  facts: NodeFacts,
  job: JobGpus | undefined,
): { problem: string; fix: string } | undefined {
  const gpus = findOwnStatus(facts)?.gpus ?? [];
  const count = gpus.filter(
    ({ kind, state }) => kind === 'nvidia' && state !== 'unresponsive',
  ).length;
  if (job && job.count < count) {
    const outcome = job.error ? `fails: ${job.error}` : `lists ${job.count}`;
    return {
      problem: `dshd sees ${formatCount(count, 'GPU')}, but in a job nvidia-smi ${outcome}`,
      fix: `run nvidia-smi in a login on ${node}; if that fails too, check the driver and your access to /dev/nvidia*, and otherwise use dsh --node-system`,
    };
  }
  // A node offers only what Slurm has given it, and only one vendor's GPUs.
  const isPartial = isInSlurmJob(process.env) || gpus.some(({ kind }) => kind === 'amd');
  if (job && !isPartial && Math.min(job.count, GPUS_MAX) > count) {
    return {
      problem: `nvidia-smi lists ${formatCount(job.count, 'GPU')} in a job, but dshd sees ${count}`,
      fix: 'restart dshd with nvidia-smi in its PATH and access to /dev/nvidia*; for systemd, see systemctl cat dshd, and remove any PrivateDevices=',
    };
  }

  const unresponsive = gpus.filter(({ state }) => state === 'unresponsive');
  if (unresponsive.length > 0) {
    const problem = `no response from GPU ${unresponsive.map(({ index }) => index).join(', ')}`;
    return { problem, fix: 'run nvidia-smi on that node for details' };
  }
  if (!job?.error) return undefined;
  return {
    problem: `nvidia-smi is installed, but lists no GPU: ${job.error}`,
    fix: 'repair the driver, or reboot if it was upgraded; on a node without GPUs, uninstall it',
  };
}

/** Runs nvidia-smi through dsh. Returns undefined for a node that has no sign of a GPU, or takes no jobs. */
export async function queryJobGpus(
  node: string,
  facts: NodeFacts,
  { argv, timeoutMs }: RemoteShell,
): Promise<JobGpus | undefined> {
  if (!mayRunGpuJobs(facts)) return undefined;

  const dsh = [findNativeProgram('dsh'), '-q', '-n', '--localhost=node', '-H', node];
  // nvidia-smi can hang beyond SIGKILL, so it needs a supervisor even on the local node.
  const limit = `--timeout=${timeoutMs / 1000}`;
  const query = ['nvidia-smi', '--query-gpu=index,uuid', '--format=csv,noheader'];
  const env = {
    ...process.env,
    DSH_RSH: argv.map(quoteForShell).join(' '),
    DSH_SHOW: 'internal',
    DSH_GRACE: '1',
    DSH_EXCLUDE: undefined,
  };
  const result = await runProcess([...dsh, limit, ...query], {
    cwd: '/',
    env,
    timeout: 2 * timeoutMs,
  });

  const count = new Set(result.stdout.match(/^\d+, (?:GPU-|[\da-f]{8}-)/gm)).size;
  // nvidia-smi prints its errors to stdout.
  const [message] = `${result.stdout}\n${result.stderr}`.trim().split('\n');
  return { count, error: count > 0 ? '' : cleanText(message || 'no output', TEXT_LENGTH_MAX) };
}

function mayRunGpuJobs(facts: NodeFacts): boolean {
  const status = findOwnStatus(facts);
  if (!status || facts.forwardingError !== '') return false;
  const { state, gpus = [] } = status;
  if (state === 'submit-only' || state === 'draining') return false;
  return facts.hasNvidiaSmi || gpus.some(({ kind }) => kind === 'nvidia');
}

function findOwnStatus({ daemon }: NodeFacts) {
  return daemon.nodes?.find(({ self }) => self);
}
