/** The page of one job, which explains why it got its node. */
import { comparedColumns, describeChoice } from '../core/placement/explain.ts';
import type { DecisionReport } from '../core/wire/control-report.ts';
import { formatDuration } from '../core/text/quantity.ts';
import { fetchExplanation } from './api-client.ts';
import { h, section, setAttribute, setText, type View } from './dom.ts';
import type { Model } from './model.ts';
import { nodeLink } from './route.ts';
import { createTable } from './sortable-table.ts';
import { describeOutcome, jobDurationMs } from './tables.ts';

export function createJobPage(model: () => Model, number: number): View {
  const about = h('p');
  const explanation = h('div', {}, h('p', { class: 'muted' }, 'Asking the daemon…'));

  function update(): void {
    const job = model().jobs.get(number);
    if (!job) return setText(about, 'The daemon no longer knows this job.');
    const took = formatDuration(jobDurationMs(job, performance.now()));
    setText(about, `${job.command} – ${job.user}, ${describeOutcome(job)}, ${took}`);
  }

  void fetchExplanation(number).then((answered) => {
    explanation.replaceChildren(
      ...(answered.ok
        ? describeDecision(answered.value.decision)
        : [h('p', { class: 'muted' }, answered.reason)]),
    );
  });

  const root = h(
    'div',
    {},
    h('p', {}, h('a', { href: '#/' }, '← Cluster')),
    h('h1', { tabindex: -1 }, `Job ${number}`),
    about,
    section('Why there?', 'why', explanation),
  );
  return { root, title: `dsh: job ${number}`, update, close: () => {} };
}

function describeDecision(decision: DecisionReport): HTMLElement[] {
  const { shortlist } = decision;
  const [reason, ...circumstances] = describeChoice(decision);
  const most = Math.max(...shortlist.map(({ cost }) => cost ?? 0), Number.MIN_VALUE);
  const [node, cost, ...others] = comparedColumns;
  const table = createTable({
    caption: 'Compared nodes, best first',
    columns: [
      { ...node!, link: (each) => ({ href: nodeLink(each.node) }) },
      { ...cost!, class: 'cost' },
      ...others,
    ],
    keyOf: (each) => each.node,
    mark(row, each) {
      setAttribute(row, 'class', each.node === decision.node ? 'chosen' : undefined);
      row.style.setProperty('--share', `${((each.cost ?? 0) / most) * 100}%`);
    },
  });
  table.update(shortlist);
  return [
    h('p', { class: 'verdict' }, reason),
    table.root,
    ...circumstances.map((sentence) => h('p', { class: 'muted' }, sentence)),
  ];
}
