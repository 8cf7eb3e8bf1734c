/** Records the daemon's recent placement decisions, and describes them. */
import prettyMilliseconds from 'pretty-ms';
import type { Context } from '../state/daemon-state.ts';
import { formatRtt, formatSize } from '../text/quantity.ts';
import type { TextColumn } from '../text/text-table.ts';
import type { QueueOptions } from '../wire/constraints.ts';
import type { DecisionReport, ExcludedNodes, ShortlistedNode } from '../wire/control-report.ts';
import { byCost, selectCandidates } from './candidates.ts';
import {
  createEvaluationContext,
  describeExclusion,
  hasFreeCpu,
  type EvaluationContext,
  evaluateNode,
  summarizeExclusion,
} from './evaluate.ts';
import type { NodeSelection, Evaluation, StoredDecision } from '../state/placement-state.ts';

/** How many decisions are retained. */
export const DECISIONS_MAX = 256;
/** How many nodes are listed for each exclusion reason, and in a queued job's comparison. */
const LISTED_NAMES_MAX = 8;

/** Returns the summary lines that precede the table of shortlisted nodes. */
export function summarizeDecision(report: DecisionReport, jobId = `f${report.job}`): string[] {
  const { node, reason, policy, usable, evaluated } = report;
  return [
    `job ${jobId} placed on ${node}: ${reason}`,
    ...describeConstraints(report),
    `${usable} of ${evaluated} nodes usable, compared by policy ${policy}${describeExcluded(report)}`,
  ];
}

/** The columns of the table of shortlisted nodes. */
export const shortlistColumns: readonly TextColumn<ShortlistedNode>[] = [
  { title: 'node', text: ({ node }) => node },
  { title: 'cost', isNumber: true, text: ({ cost }) => cost?.toFixed(4) ?? '-' },
  { title: 'load', isNumber: true, text: ({ load }) => load.toFixed(2) },
  { title: 'cpus', isNumber: true, text: ({ cpus }) => String(cpus) },
  { title: 'free', isNumber: true, text: ({ freeBytes }) => formatSize(freeBytes) },
  { title: 'rtt', isNumber: true, text: ({ rttMs }) => formatRtt(rttMs) },
  { title: 'warm', text: ({ isWarm }) => (isWarm ? 'yes' : 'no') },
  {
    title: 'load source',
    text: ({ source, latencyMs }) =>
      source === 'probe'
        ? `responded in ${prettyMilliseconds(latencyMs!, { millisecondsDecimalDigits: 1 })}`
        : loadSources[source],
  },
  {
    title: 'cost terms',
    dropPriority: 1,
    text: ({ terms }) =>
      Object.entries(terms)
        .map(([name, value]) => `${name} ${value.toFixed(4)}`)
        .join(', '),
  },
  { title: 'note', text: ({ note }) => note },
];

/** Where a node's load figures came from, as the table shows it. */
const loadSources = {
  self: 'local node',
  table: 'last load report',
  timeout: 'probe timed out',
};

function describeConstraints({ constraints }: DecisionReport): string[] {
  const { only, exclude, cpus, memoryBytes, wait } = constraints;
  const parts = [
    ...(only.length > 0 ? [`only ${only.join(', ')}`] : []),
    ...(exclude.length > 0 ? [`not ${exclude.join(', ')}`] : []),
    ...(wait?.gpus ? [describeGpuRequest(wait)] : []),
    ...(cpus === 1 ? [] : [`${cpus} cpus`]),
    ...(memoryBytes > 0 ? [`${formatSize(memoryBytes)} of memory`] : []),
  ];
  return parts.length > 0 ? [`constraints: ${parts.join('; ')}`] : [];
}

function describeGpuRequest({ gpus, gpuMemoryBytes, isFractional }: QueueOptions): string {
  const memory = formatSize(gpuMemoryBytes);
  if (isFractional) return `${memory} of a shared GPU`;
  return `${gpus} GPU${gpus === 1 ? '' : 's'}${gpuMemoryBytes > 0 ? ` with ${memory}` : ''}`;
}

function describeExcluded({ excluded }: DecisionReport): string {
  const groups = excluded.map(({ reason, count, names }) => {
    const more = count > names.length ? ', ...' : '';
    return `${count} ${reason} (${names.join(', ')}${more})`;
  });
  return groups.length > 0 ? `; skipped: ${groups.join(', ')}` : '';
}

/** Records how a selection has chosen its job's node, for later `explain` requests. */
export function recordSelection({ state, nowMs }: Context, selection: NodeSelection): void {
  const { request, evaluations, shortlist, latenciesMs } = selection;
  const { nodeIndex, job } = selection.reservation!;
  const evaluationContext = createEvaluationContext(state, request, nowMs, nodeIndex);
  const nodes = [...new Set([nodeIndex, ...shortlist])].map((each) =>
    evaluateNode(evaluationContext, each),
  );
  storeDecision(evaluationContext, evaluations, {
    job,
    node: nodes[0]!.node.name,
    reason: describeChoiceReason(selection, nodes[0]!),
    shortlist: nodes
      .toSorted(byCost)
      .map((node) => describeShortlisted(evaluationContext, node, latenciesMs.get(node.nodeIndex))),
  });
}

/** Records how a queued job's node, `best`, compared with the other nodes. */
export function recordOfferChoice(
  evaluationContext: EvaluationContext,
  job: number,
  evaluations: readonly Evaluation[],
  best: Evaluation,
): void {
  const others = evaluations
    .filter((each) => each.nodeIndex !== best.nodeIndex && each.cost < Infinity)
    .sort(byCost);
  const describe = (each: Evaluation): ShortlistedNode => {
    const row = describeShortlisted(evaluationContext, each);
    return row.note || each.cost >= best.cost
      ? row
      : { ...row, note: 'did not offer the resources' };
  };
  storeDecision(evaluationContext, evaluations, {
    job,
    node: best.node.name,
    reason: 'the best node that had the requested resources free',
    shortlist: [best, ...others].slice(0, LISTED_NAMES_MAX).sort(byCost).map(describe),
  });
}

function storeDecision(
  { state: { decisions, policy }, constraints, nowMs }: EvaluationContext,
  evaluations: readonly Evaluation[],
  choice: Pick<StoredDecision, 'job' | 'node' | 'reason' | 'shortlist'>,
): void {
  const candidates = new Set(selectCandidates(evaluations));
  decisions.push({
    ...choice,
    policy: policy.name,
    constraints,
    chosenMs: nowMs,
    usable: candidates.size,
    evaluated: evaluations.length,
    excluded: groupExcluded(evaluations.filter((node) => !candidates.has(node))),
  });
  if (decisions.length > DECISIONS_MAX) decisions.shift();
}

function describeChoiceReason(
  { request, latenciesMs, outstanding, unprobed, evaluations, reason }: NodeSelection,
  node: Evaluation,
): string {
  if (selectCandidates(evaluations).length === 1) return 'the only usable node';
  if (reason !== undefined) return reason;
  if (!latenciesMs.has(node.nodeIndex)) {
    return 'no node responded in time, so dshd chose from the last load reports';
  }
  const wasChosenEarly =
    hasFreeCpu(node, request.constraints) && outstanding.size + unprobed.length > 0;
  return wasChosenEarly
    ? 'the best node to respond so far; it had a free CPU, so dshd did not wait for others'
    : 'the best of the nodes that responded in time';
}

function describeShortlisted(
  evaluationContext: EvaluationContext,
  evaluation: Evaluation,
  latencyMs?: number,
): ShortlistedNode {
  const { node, cost } = evaluation;
  const hasReplied = latencyMs !== undefined && !node.self;
  return {
    node: node.name,
    source: getLoadSource(evaluationContext, evaluation, hasReplied),
    ...(hasReplied && { latencyMs }),
    ageSeconds: node.ageMs / 1000,
    load: node.load,
    cpus: node.cpus,
    freeBytes: node.freeBytes,
    rttMs: node.rttMs,
    isWarm: node.isWarm,
    cost: cost < Infinity ? cost : null,
    terms: evaluationContext.state.policy.terms?.(node, evaluationContext.constraints) ?? {},
    note: describeExclusion(evaluationContext, evaluation),
  };
}

function getLoadSource(
  { state }: EvaluationContext,
  { node, nodeIndex }: Evaluation,
  hasReplied: boolean,
): ShortlistedNode['source'] {
  if (node.self) return 'self';
  if (hasReplied) return 'probe';
  return state.unresponsive.has(nodeIndex) ? 'timeout' : 'table';
}

function groupExcluded(evaluations: readonly Evaluation[]): ExcludedNodes[] {
  const groups = new Map<string, string[]>();
  for (const { node, exclusion, lastResort } of evaluations) {
    const reason = summarizeExclusion(exclusion, lastResort);
    groups.set(reason, [...(groups.get(reason) ?? []), node.name]);
  }
  return [...groups].map(([reason, names]) => ({
    reason,
    count: names.length,
    names: names.slice(0, LISTED_NAMES_MAX),
  }));
}
