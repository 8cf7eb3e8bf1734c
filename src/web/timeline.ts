/**
 * The job timeline: the jobs of the last ten minutes as bars, in one row per node and colored by
 * user.
 */
import { formatDuration } from '../core/text/quantity.ts';
import { h, reconcileChildren, setAttribute, setText } from './dom.ts';
import { formatCount } from './format.ts';
import { layOutJobs, type TimelineRow, userColorIndex } from './layout.ts';
import type { JobRow } from './model.ts';
import { jobHref } from './route.ts';

interface Timeline {
  readonly root: HTMLElement;
  update(jobs: Iterable<JobRow>, nowMs: number): void;
}

/**
 * Creates the timeline. It is hidden from screen readers, because the job table has the same data.
 */
export function createTimeline(): Timeline {
  const rows = new Map<string, HTMLElement>();
  const list = h('div', { class: 'lanes' });
  const omittedNotice = h('p', { class: 'muted' });
  const ticks = Array.from({ length: AXIS_TICKS }, () => h('span'));
  const axis = h('div', { class: 'axis' }, ...ticks, h('span', {}, 'now'));
  const root = h('div', { class: 'timeline', 'aria-hidden': true }, list, axis, omittedNotice);
  // One click listener serves all bars. The bars are not links, because the Tab key would then stop
  // at each one.
  list.addEventListener('click', (event) => {
    const job = (event.target as Element).closest<HTMLElement>('[data-job]')?.dataset['job'];
    if (job !== undefined) location.hash = jobHref(Number(job));
  });
  return {
    root,
    update(jobs, nowMs) {
      const layout = layOutJobs(jobs, nowMs);
      reconcileChildren(
        list,
        rows,
        layout.rows.map(({ node }) => node),
        createRow,
      );
      for (const row of layout.rows) fillRow(rows.get(row.node)!, row);
      for (const [index, tick] of ticks.entries()) {
        setText(tick, `${formatDuration(layout.windowMs * (1 - index / AXIS_TICKS))} ago`);
      }
      setAttribute(root, 'hidden', layout.rows.length === 0);
      setText(
        omittedNotice,
        layout.omittedNodes > 0 ? `and ${formatCount(layout.omittedNodes, 'more node')}` : '',
      );
    },
  };
}

const AXIS_TICKS = 4;
const LANE_PX = 14;

function createRow(node: string): HTMLElement {
  return h(
    'div',
    { class: 'row' },
    h('span', { class: 'name' }, node),
    h('div', { class: 'bars' }),
  );
}

/**
 * The bar elements by job ID, for each track. A track is the element that holds the bars of one
 * row.
 */
const barElementsByTrack = new WeakMap<Element, Map<number, HTMLElement>>();

function fillRow(element: HTMLElement, { lanes, bars }: TimelineRow): void {
  const track = element.lastElementChild as HTMLElement;
  const barElementsByJob = barElementsByTrack.get(track) ?? new Map<number, HTMLElement>();
  barElementsByTrack.set(track, barElementsByJob);
  track.style.height = `${lanes * LANE_PX}px`;
  const barLayoutsByJob = new Map(bars.map((bar) => [bar.job.job, bar]));
  reconcileChildren(track, barElementsByJob, [...barLayoutsByJob.keys()], (job) =>
    createBar(barLayoutsByJob.get(job)!.job),
  );
  for (const { job, lane, from, to } of bars) {
    const bar = barElementsByJob.get(job.job)!;
    bar.style.left = `${(from * 100).toFixed(3)}%`;
    bar.style.width = `${((to - from) * 100).toFixed(3)}%`;
    bar.style.top = `${lane * LANE_PX}px`;
    setAttribute(bar, 'data-live', job.finishedMs === undefined);
  }
}

function createBar({ job, user, command }: JobRow): HTMLElement {
  const title = `${job}: ${user}: ${command}`;
  const bar = h('div', { class: 'bar', 'data-job': job, title }, command);
  bar.style.setProperty('--user', `var(--user-${userColorIndex(user)})`);
  return bar;
}
