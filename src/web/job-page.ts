/** The page of one job, which explains its placement. */
import { shortlistColumns, summarizeDecision } from '../core/placement/explain.ts';
import type { DecisionReport } from '../core/wire/control-report.ts';
import { formatDuration } from '../core/text/quantity.ts';
import { fetchExplanation } from './api-client.ts';
import { h, section, setAttribute, setText, type View } from './dom.ts';
import type { Model } from './model.ts';
import { nodeHref } from './route.ts';
import { createTable } from './sortable-table.ts';
import { describeJobStatus, jobDurationMs } from './tables.ts';

/** Creates the page for a job, and fetches its placement decision. */
export function createJobPage(getModel: () => Model, jobId: number): View {
  const summary = h('p');
  const explanation = h('div', {}, h('p', { class: 'muted' }, 'Loading…'));

  function update(): void {
    const job = getModel().jobs.get(jobId);
    if (!job) return setText(summary, 'The daemon no longer has a record of this job.');
    const nowMs = performance.now();
    const elapsed = formatDuration(jobDurationMs(job, nowMs));
    setText(summary, `${job.command} – ${job.user}, ${describeJobStatus(job, nowMs)}, ${elapsed}`);
  }

  void fetchExplanation(jobId).then((result) => {
    explanation.replaceChildren(
      ...(result.ok
        ? renderDecision(result.value.decision)
        : [h('p', { class: 'muted' }, result.reason)]),
    );
  });

  const root = h(
    'div',
    {},
    h('p', {}, h('a', { href: '#/' }, '← Cluster')),
    h('h1', { tabindex: -1 }, `Job ${jobId}`),
    summary,
    section('Placement', 'placement', explanation),
  );
  return { root, title: `dsh: job ${jobId}`, update, close: () => {} };
}

function renderDecision(decision: DecisionReport): HTMLElement[] {
  const { shortlist } = decision;
  const [reason, ...details] = summarizeDecision(decision);
  const maxCost = Math.max(...shortlist.map(({ cost }) => cost ?? 0), Number.MIN_VALUE);
  const [nodeColumn, costColumn, ...otherColumns] = shortlistColumns;
  const table = createTable({
    caption: 'Candidate nodes, best first',
    columns: [
      { ...nodeColumn!, link: (candidate) => ({ href: nodeHref(candidate.node) }) },
      { ...costColumn!, class: 'cost' },
      ...otherColumns,
    ],
    keyOf: (candidate) => candidate.node,
    decorateRow(row, candidate) {
      setAttribute(row, 'class', candidate.node === decision.node ? 'chosen' : undefined);
      row.style.setProperty('--share', `${((candidate.cost ?? 0) / maxCost) * 100}%`);
    },
  });
  table.update(shortlist);
  return [
    h('p', { class: 'verdict' }, reason),
    table.root,
    ...details.map((sentence) => h('p', { class: 'muted' }, sentence)),
  ];
}
