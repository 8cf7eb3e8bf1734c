/** Renders the state of `dshctl top`. */
import { Box, Text } from 'ink';
import { isHoldingGpus, listGpuRows, tallyGpus } from '../../core/jobs/job-gpus.ts';
import { countJobs, qualifyForViewer } from '../../core/jobs/job-state.ts';
import { formatTable, type TextColumn } from '../../core/text/text-table.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { listUnfinishedColumns } from '../jobs/columns.ts';
import { formatGpus } from '../nodes/gpu-table.ts';
import { compareNames } from '../nodes/node-order.ts';
import { formatNodes, summarizeNodes } from '../nodes/node-table.ts';
import { formatCount } from '../../core/text/quantity.ts';
import type { Screen } from '../screen.ts';
import { chooseShownGpus, divideRows, PANEL_HEADER_ROWS, type RowCounts } from './layout.ts';
import { listVisibleJobs, listVisibleNodes, type TopState } from './state.ts';

/**
 * The inputs for rendering one frame, other than `TopState`: the terminal's properties, the time
 * and the user.
 */
export interface TopFrame {
  readonly rows: number;
  /** The output capabilities, including the width. */
  readonly screen: Screen;
  /** The current time, formatted for display. */
  readonly timeOfDay: string;
  readonly user: string;
}

/** Renders one frame. Whatever does not fit on the screen is truncated. */
export function TopView({ state, frame }: { state: TopState; frame: TopFrame }) {
  const { paint, columns } = frame.screen;
  const title = `top ${frame.timeOfDay}`;
  const summary = state.problem
    ? paint('red', state.problem)
    : fitSummary(state.nodes, columns - title.length - 2);
  const lines = [
    `${paint('bold', title)}  ${summary}`,
    paint('dim', state.showsHelp ? 'press any key to return' : describeModes(state)),
    ...(state.showsHelp ? helpLines : renderTables(state, frame)),
  ];
  return (
    <Box flexDirection="column" width={columns}>
      {lines.slice(0, frame.rows).map((line, index) => (
        <Text key={index} wrap="truncate">
          {line || ' '}
        </Text>
      ))}
    </Box>
  );
}

/** Returns how many node rows fit on the screen. */
export function countFittingNodeRows(state: TopState, frame: TopFrame): number {
  return countFittingRows(state, frame).nodes;
}

function countFittingRows(state: TopState, { rows, user }: TopFrame): RowCounts {
  const nodes = listVisibleNodes(state);
  const gpus = tallyGpus(nodes).total;
  const jobs = state.showsGpus ? 0 : listVisibleJobs(state, user).length;
  // Without jobs, the heading that says so still follows the GPUs.
  const emptyPanelRows = gpus > 0 && jobs === 0 && !state.showsGpus ? PANEL_HEADER_ROWS : 0;
  return divideRows({ nodes: nodes.length, gpus, jobs }, rows - HEADER_ROWS - emptyPanelRows);
}

/** Returns the summary. The GPU count makes it long, so then it omits the phrases that do not fit. */
function fitSummary(nodes: readonly NodeStatus[], width: number): string {
  const summary = summarizeNodes(nodes);
  if (summary.length <= width || tallyGpus(nodes).total === 0) return summary;
  return summary.slice(0, width + 1).replace(/,[^,]*$/, '');
}

const HEADER_ROWS = 2;
const CURSOR_WIDTH = 2;

function describeModes(state: TopState): string {
  const { order, filter, isEditingFilter, isPaused, showsOwnJobsOnly, isZoomed, selected } = state;
  return [
    `sort ${order}`,
    ...(isEditingFilter || filter !== '' ? [`filter ${filter}${isEditingFilter ? '_' : ''}`] : []),
    ...(isZoomed ? [`node ${selected} only`] : []),
    ...(showsOwnJobsOnly ? ['my jobs'] : []),
    ...(isPaused ? ['paused'] : []),
    isEditingFilter ? 'Enter: apply, Esc: clear' : '?: help, q: quit',
  ].join('; ');
}

function renderTables(state: TopState, frame: TopFrame): string[] {
  const screen = { ...frame.screen, columns: frame.screen.columns - CURSOR_WIDTH };
  const all = listVisibleNodes(state);
  const rows = countFittingRows(state, frame);
  const first = findScrollOffset(all, state.selected, rows.nodes);
  const visible = all.slice(first, first + rows.nodes);

  const gpuColumns = rows.gpus > 0 ? [freeGpusColumn] : [];
  const table = formatNodes(visible, screen, [...gpuColumns, historyColumn(state, frame.screen)]);
  const nodeLines = table.map((line, index) => {
    const isSelected = index > 0 && visible[index - 1]!.name === state.selected;
    return isSelected ? `${screen.paint('cyan', '>')} ${line}` : `  ${line}`;
  });
  if (all.length === 0 && state.nodes.length > 0) nodeLines.push('  no node matches');

  const range = `; nodes ${first + 1} to ${first + visible.length} of ${all.length}`;
  const panels = [
    ...(rows.gpus > 0 || state.showsGpus
      ? [renderGpus(state, { ...frame, screen }, rows.gpus)]
      : []),
    ...(state.showsGpus ? [] : [renderJobs(state, { ...frame, screen })]),
  ];
  const panelLines = panels.flatMap(({ title, lines }, index) => [
    '',
    screen.paint('bold', index === 0 && visible.length < all.length ? title + range : title),
    ...lines.map((line) => `  ${line}`),
  ]);
  return [...nodeLines, ...panelLines];
}

/**
 * Returns the index of the first node to show, which keeps the cursor in the middle, except near
 * either end of the list.
 */
function findScrollOffset(
  nodes: readonly NodeStatus[],
  selected: string | undefined,
  rows: number,
): number {
  const centered = nodes.findIndex(({ name }) => name === selected) - Math.floor(rows / 2);
  return Math.max(0, Math.min(centered, nodes.length - rows));
}

/** A table below the nodes, and its heading. */
interface Panel {
  readonly title: string;
  readonly lines: readonly string[];
}

function renderGpus(state: TopState, { screen, user }: TopFrame, rows: number): Panel {
  const jobs = state.jobs.filter(isHoldingGpus).map((job) => qualifyForViewer(job, user));
  const gpus = listGpuRows(listVisibleNodes(state).toSorted(compareNames), jobs);
  const shown = chooseShownGpus(gpus, rows, state.selected);
  const hint = state.showsGpus ? 'select a node' : 'press g';
  const omission = `, ${gpus.length - shown.length} not shown (${hint})`;
  return {
    title: formatCount(gpus.length, 'GPU') + (shown.length < gpus.length ? omission : ''),
    lines: formatGpus(shown, screen),
  };
}

function renderJobs(state: TopState, { screen, user, rows }: TopFrame): Panel {
  const jobs = listVisibleJobs(state, user);
  const shown = jobs.slice(0, rows).map((job) => qualifyForViewer(job, user));
  return {
    title: `${countJobs(jobs, 'running')} running, ${countJobs(jobs, 'pending')} pending from this node`,
    lines: formatTable(listUnfinishedColumns(jobs), shown, screen),
  };
}

const freeGpusColumn: TextColumn<NodeStatus> = {
  title: 'free gpus',
  isNumber: true,
  text(node) {
    const { free, total } = tallyGpus([node]);
    return total > 0 ? `${free} of ${total}` : '-';
  },
};

function historyColumn({ history }: TopState, { bar, columns }: Screen): TextColumn<NodeStatus> {
  const width = columns < WIDE_SCREEN_COLUMNS ? 10 : 30;
  const levels = Array.from(bar.heights);
  const topLevel = levels.length - 1;
  const toBar = (loadRatio: number) => levels[Math.min(topLevel, Math.ceil(loadRatio * topLevel))];
  return {
    title: 'history',
    dropPriority: 3,
    text: ({ name }) => (history.get(name) ?? []).slice(-width).map(toBar).join('').padStart(width),
  };
}

const WIDE_SCREEN_COLUMNS = 100;

const helpLines = [
  'up, down, k, j  select a node',
  'PgUp, PgDn      move by a page; Home, End: to the first or last node',
  'Enter           toggle showing only the selected node and its jobs',
  's               sort by name, load, free memory, jobs, age or cost',
  '/, Esc          filter by node, job, state, user or command; clear',
  'u               toggle showing only your jobs',
  'g               toggle showing more GPUs instead of the jobs',
  'p               pause or resume updates',
  'q               quit',
];
