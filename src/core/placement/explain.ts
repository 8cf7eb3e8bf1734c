/** Why a job got its node: the daemon keeps reports of its last choices, and `describeChoice` puts one into words. */
import prettyMilliseconds from 'pretty-ms';
import { describeKind } from '../queue/capacity.ts';
import { listHolders } from '../queue/pending-reasons.ts';
import { needOf } from '../queue/resource-request.ts';
import type { WaitingRequest } from '../queue/queue-state.ts';
import type { Context, DaemonState } from '../daemon-state.ts';
import { formatSize } from '../text/quantity.ts';
import type { TextColumn } from '../text/text-table.ts';
import type { ControlReply } from '../wire/control.ts';
import type { DecisionReport, ExcludedNodes, ShortlistedNode } from '../wire/control-report.ts';
import { usableOf } from './candidates.ts';
import {
  createJudge,
  describeObstacle,
  hasRoom,
  type Judge,
  judgeNode,
  summarizeObstacle,
} from './evaluate.ts';
import type { Choice, Judgement, KeptReport, Question } from './placement-state.ts';

/** So many choices are kept. */
const REPORTS_MAX = 256;
/** So many nodes are named for each reason that excludes nodes. */
const NAMES_MAX = 8;

/** Returns the sentences that precede the table of `comparedColumns`. */
export function describeChoice(report: DecisionReport): string[] {
  const { job, node, reason, policy, usable, looked } = report;
  return [
    `job ${job} got ${node}: ${reason}`,
    ...describeWishes(report),
    `${usable} of ${looked} nodes usable, compared by policy ${policy}${describeExcluded(report)}`,
  ];
}

export const comparedColumns: readonly TextColumn<ShortlistedNode>[] = [
  { title: 'node', isNumber: false, text: ({ node }) => node },
  { title: 'cost', isNumber: true, text: ({ cost }) => cost?.toFixed(3) ?? '-' },
  { title: 'load', isNumber: true, text: ({ load }) => load.toFixed(2) },
  { title: 'cpus', isNumber: true, text: ({ cpus }) => String(cpus) },
  { title: 'free', isNumber: true, text: ({ freeBytes }) => formatSize(freeBytes) },
  {
    title: 'metrics',
    isNumber: false,
    text: ({ source, answerMs }) =>
      source === 'answer'
        ? `answered in ${prettyMilliseconds(answerMs!, { millisecondsDecimalDigits: 1 })}`
        : sources[source],
  },
  {
    title: 'cost of',
    isNumber: false,
    rank: 1,
    text: ({ terms }) =>
      Object.entries(terms)
        .map(([name, value]) => `${name} ${value.toFixed(3)}`)
        .join(', '),
  },
  { title: 'note', isNumber: false, text: ({ note }) => note },
];

const sources: { readonly [S in ShortlistedNode['source']]: string } = {
  self: 'this node',
  answer: 'answered',
  table: 'last known',
  unanswered: 'no answer in time',
};

function describeWishes({ wishes }: DecisionReport): string[] {
  const { only, exclude, cpus, memoryBytes } = wishes;
  const parts = [
    ...(only.length > 0 ? [`only ${only.join(', ')}`] : []),
    ...(exclude.length > 0 ? [`not ${exclude.join(', ')}`] : []),
    ...(cpus === 1 ? [] : [`${cpus} cpus`]),
    ...(memoryBytes > 0 ? [`${formatSize(memoryBytes)} of memory`] : []),
  ];
  return parts.length > 0 ? [`wanted: ${parts.join('; ')}`] : [];
}

function describeExcluded({ excluded }: DecisionReport): string {
  const groups = excluded.map(({ reason, count, names }) => {
    const more = count > names.length ? ', ...' : '';
    return `${count} ${reason} (${names.join(', ')}${more})`;
  });
  return groups.length > 0 ? `; left out: ${groups.join(', ')}` : '';
}

/** Keeps what led to a choice. */
export function keepReport({ state, nowMs }: Context, choice: Choice): void {
  const { question, judged, compared } = choice;
  const { slot, job } = choice.place!;
  const usable = new Set(usableOf(judged));
  const judge = createJudge(state, question, nowMs, slot);
  keep(state, {
    job,
    node: state.roster.nodes[slot]!.name,
    policy: state.policy.name,
    wishes: question.wishes,
    chosenMs: nowMs,
    usable: usable.size,
    looked: judged.length,
    excluded: groupExcluded(judged.filter((node) => !usable.has(node))),
    shortlist: [...new Set([...compared, slot])]
      .map((each) => judgeNode(judge, each))
      .sort((a, b) => a.cost - b.cost)
      .map((node) => describeCompared(judge, choice, node)),
    reason: usable.size === 1 ? 'the only usable node' : findReason(choice, judgeNode(judge, slot)),
  });
}

/** Keeps that a node has offered what a command waited for. */
export function keepOfferReport(
  { state, nowMs }: Context,
  { wishes }: Question,
  slot: number,
  job: number,
): void {
  keep(state, {
    job,
    node: state.roster.nodes[slot]!.name,
    policy: state.policy.name,
    wishes,
    chosenMs: nowMs,
    usable: 1,
    looked: 1,
    excluded: [],
    shortlist: [],
    reason: 'the first node that had what the command needs',
  });
}

function keep({ reports }: DaemonState, report: KeptReport): void {
  reports.push(report);
  if (reports.length > REPORTS_MAX) reports.shift();
}

/** Answers `explain`. */
export function findReport(
  context: Context,
  { id, job }: { readonly id: number; readonly job: number },
): ControlReply {
  const { state, nowMs } = context;
  const found = state.reports.findLast((report) => report.job === job);
  if (found) {
    const { chosenMs, ...report } = found;
    const secondsAgo = (nowMs - chosenMs) / 1000;
    return { op: 'explained', id, decision: { ...report, secondsAgo } };
  }
  const waiting = state.requests.get(job);
  const reason = waiting
    ? explainWait(context, waiting)
    : `job ${job}: not among the last ${REPORTS_MAX} that this daemon placed`;
  return { op: 'refused', id, reason };
}

function explainWait(context: Context, { job, reason, question }: WaitingRequest): string {
  const { slots } = describeKind(context, question);
  const holders = listHolders(context, slots, needOf(question.wishes));
  return [`job ${job} waits for ${reason}`, ...holders].join('\n');
}

function findReason({ question, answered, waiting, later }: Choice, node: Judgement): string {
  if (!answered.has(node.slot))
    return 'the best by its last metrics, since no node answered in time';
  const isEarly = hasRoom(node, question.wishes) && waiting.size + later.length > 0;
  return isEarly
    ? 'the best node heard so far; it had a free CPU, so dshd did not wait for others'
    : 'the best of the nodes that answered in time';
}

function describeCompared(
  judge: Judge,
  { answered }: Choice,
  judgement: Judgement,
): ShortlistedNode {
  const { slot, node, cost } = judgement;
  const answerMs = answered.get(slot);
  const isAnswer = answerMs !== undefined && !node.self;
  return {
    node: node.name,
    source: node.self
      ? 'self'
      : isAnswer
        ? 'answer'
        : judge.state.unanswered.has(slot)
          ? 'unanswered'
          : 'table',
    ...(isAnswer && { answerMs }),
    ageSeconds: node.ageMs / 1000,
    load: node.load,
    cpus: node.cpus,
    freeBytes: node.freeBytes,
    cost: cost < Infinity ? cost : null,
    terms: judge.state.policy.terms?.(node, judge.wishes) ?? {},
    note: describeObstacle(judge, judgement),
  };
}

function groupExcluded(judged: readonly Judgement[]): ExcludedNodes[] {
  const groups = new Map<string, string[]>();
  for (const { node, exclusion, lastResort } of judged) {
    const reason = summarizeObstacle(exclusion, lastResort);
    groups.set(reason, [...(groups.get(reason) ?? []), node.name]);
  }
  return [...groups].map(([reason, names]) => ({
    reason,
    count: names.length,
    names: names.slice(0, NAMES_MAX),
  }));
}
