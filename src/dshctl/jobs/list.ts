/**
 * Collects jobs: those that this node's daemon placed, the user's detached ones here, and those of other
 * nodes.
 *
 * Daemons do not share their lists, since users without a login there must not see other users'
 * commands. So dshctl runs on each node through the user's own remote shell.
 */
import { constants } from 'node:os';
import * as v from 'valibot';
import type { NodeView } from '../../core/wire/control.ts';
import { type JobReport, jobReportSchema } from '../../core/wire/control-report.ts';
import type { DaemonLink } from '../../system/control-client.ts';
import { readUser } from '../../system/user.ts';
import type { RemoteShell } from '../exit-status.ts';
import { findNode } from '../daemon-client.ts';
import { dshctlCommand, forAll, parseAnswer, reasonOf, runOn } from '../remote-command.ts';
import { compareNames } from '../node-order.ts';
import { say } from '../output.ts';
import {
  type DetachedJob,
  type JobState,
  listDetachedJobs,
  readWords,
} from '../../system/detached-jobs.ts';

export interface JobFrom extends JobReport {
  /** The node on which the job was started, if the list covers several nodes. */
  readonly from?: string;
}

/** The jobs that this machine's daemon placed, and the user's detached jobs here. */
export async function listJobs(daemon: DaemonLink): Promise<readonly JobReport[]> {
  const { name } = await findNode(daemon, undefined);
  const user = readUser().name;
  const placed = await daemon.jobs();
  // Their folders know more, and for longer. The newest attempt comes first.
  const isOwn = (job: JobReport): boolean => job.detached !== undefined && job.user === user;
  const attempts = new Map(
    placed
      .filter(isOwn)
      .toReversed()
      .map((job) => [job.detached, job]),
  );
  const detached = listDetachedJobs().map((job) => {
    const { job: number = 0, cpus = 1, pid } = attempts.get(job.name) ?? {};
    const known = { job: number, cpus, ...(pid !== undefined && { pid }) };
    return { ...known, detached: `${name}:${job.name}`, user, ...reportJob(job) };
  });
  const others = placed.filter((job) => !isOwn(job)).map(byNumber);
  return [...others, ...detached];
}

/** The name of a detached job means something only to its user. */
function byNumber(job: JobReport): JobReport {
  const { detached: _, ...rest } = job;
  return rest;
}

function reportJob(job: DetachedJob): Omit<JobReport, 'job' | 'cpus' | 'user'> {
  const { node, calledMs, startedMs, endedMs, state, isDismissed } = job;
  const secondsAgo = (ms: number): number => Math.max(0, Date.now() - ms) / 1000;
  return {
    node,
    command: readWords(job, 'command').join(' '),
    placedSecondsAgo: secondsAgo(startedMs ?? calledMs),
    ...(startedMs !== undefined && { startedSecondsAgo: secondsAgo(startedMs) }),
    ...(endedMs !== undefined && { endedSecondsAgo: secondsAgo(endedMs) }),
    ...(state.kind !== 'running' && { outcome: describeState(state) }),
    ...(isDismissed && { isDismissed }),
  };
}

/** As the daemon describes the end of other jobs. */
function describeState(state: Exclude<JobState, { kind: 'running' }>): string {
  if (state.kind === 'unknown') return 'lost';
  if (state.kind === 'exited') return String(state.status);
  if (state.kind !== 'killed') return state.kind.replace('-', ' ');
  const names = Object.entries(constants.signals);
  return names.find(([, number]) => number === state.signal)?.[0] ?? `signal ${state.signal}`;
}

/** States in which a node's daemon is gone or not reachable. */
const deadStates: ReadonlySet<NodeView['state']> = new Set(['silent', 'unknown', 'unreachable']);

/**
 * The jobs of all nodes, sorted by the node on which they were started. A line on stderr names each node
 * that did not answer.
 * @param words the options for dshctl there.
 */
export async function gatherJobs(
  daemon: DaemonLink,
  shell: RemoteShell,
  words: readonly string[],
): Promise<{ readonly jobs: readonly JobFrom[]; readonly isWhole: boolean }> {
  const nodes = (await daemon.nodes()).filter(({ self, state }) => self || !deadStates.has(state));
  let isWhole = true;
  const lists = await forAll('asking nodes', nodes.toSorted(compareNames), async (node) => {
    const { name, self } = node;
    const answer = await (self ? listJobs(daemon) : askNode(node, shell, words));
    if (typeof answer !== 'string') return answer.map((job) => ({ ...job, from: name }));
    isWhole = false;
    say(`${name}: ${answer}`);
    return [];
  });
  return { jobs: lists.flat(), isWhole };
}

/** Returns why it failed, or the jobs. */
async function askNode(
  { name, destination }: NodeView,
  shell: RemoteShell,
  words: readonly string[],
): Promise<readonly JobReport[] | string> {
  const host = { name, destination, isHere: false };
  const result = await runOn(host, shell, dshctlCommand(['jobs', '--json', ...words]));
  return (result.status === 0 && readJobs(result.stdout)) || reasonOf(result);
}

/** Undefined: the text is no list of jobs. It comes from another machine, which may have another version. */
export function readJobs(text: string): readonly JobReport[] | undefined {
  const result = v.safeParse(v.object({ jobs: v.array(jobReportSchema) }), parseAnswer(text));
  return result.success ? result.output.jobs : undefined;
}
