/** Renders the state of `dshctl top`. */
import { Box, Text } from 'ink';
import { listGpuRows } from '../../core/jobs/job-gpus.ts';
import { countJobs } from '../../core/jobs/job-state.ts';
import { formatTable, type TextColumn } from '../../core/text/text-table.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { listUnfinishedColumns } from '../jobs/columns.ts';
import { formatGpus } from '../nodes/gpu-table.ts';
import { formatNodes, summarizeNodes } from '../nodes/node-table.ts';
import { formatCount } from '../../core/text/quantity.ts';
import type { Screen } from '../screen.ts';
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

/** One frame. Whatever does not fit on the screen is truncated. */
export function TopView({ state, frame }: { state: TopState; frame: TopFrame }) {
  const { paint, columns } = frame.screen;
  const summary = state.problem ? paint('red', state.problem) : summarizeNodes(state.nodes);
  const lines = [
    `${paint('bold', `top ${frame.timeOfDay}`)}  ${summary}`,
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
export function countFittingNodeRows(state: TopState, { rows, user }: TopFrame): number {
  const bodyRows = rows - HEADER_ROWS;
  const panelItemCount = state.showsGpus ? countGpus(state) : listVisibleJobs(state, user).length;
  const nodeCount = listVisibleNodes(state).length;
  // The panel below the node table, which lists jobs or GPUs, gets up to two fifths of the rows, or
  // more if there are few nodes. Nodes get the rest.
  const panelRows = Math.min(
    panelItemCount + 1 + PANEL_HEADER_ROWS,
    Math.max(Math.floor(bodyRows * PANEL_SHARE), bodyRows - nodeCount - 1),
  );
  return Math.max(1, bodyRows - 1 - (panelItemCount > 0 ? panelRows : PANEL_HEADER_ROWS));
}

const HEADER_ROWS = 2;
/** A blank line and a heading. */
const PANEL_HEADER_ROWS = 2;
const PANEL_SHARE = 0.4;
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
  const nodeRows = countFittingNodeRows(state, frame);
  const first = findScrollOffset(all, state.selected, nodeRows);
  const visible = all.slice(first, first + nodeRows);

  const table = formatNodes(visible, screen, [historyColumn(state, frame.screen)]);
  const nodeLines = table.map((line, index) => {
    const isSelected = index > 0 && visible[index - 1]!.name === state.selected;
    return isSelected ? `${screen.paint('cyan', '>')} ${line}` : `  ${line}`;
  });
  if (all.length === 0 && state.nodes.length > 0) nodeLines.push('  no node matches');

  const { title, lines } = renderPanel(state, { ...frame, screen });
  const range = `nodes ${first + 1} to ${first + visible.length} of ${all.length}`;
  const heading = visible.length < all.length ? `${title}; ${range}` : title;
  return [...nodeLines, '', screen.paint('bold', heading), ...lines.map((line) => `  ${line}`)];
}

/** Keeps the cursor in the middle, except near either end of the list. */
function findScrollOffset(
  nodes: readonly NodeStatus[],
  selected: string | undefined,
  rows: number,
): number {
  const centered = nodes.findIndex(({ name }) => name === selected) - Math.floor(rows / 2);
  return Math.max(0, Math.min(centered, nodes.length - rows));
}

function renderPanel(
  state: TopState,
  { screen, user, rows }: TopFrame,
): { title: string; lines: string[] } {
  if (state.showsGpus) {
    return {
      title: formatCount(countGpus(state), 'GPU'),
      lines: formatGpus(listGpuRows(listVisibleNodes(state), state.jobs), screen),
    };
  }
  const jobs = listVisibleJobs(state, user);
  return {
    title: `${countJobs(jobs, 'running')} running, ${countJobs(jobs, 'pending')} pending from this node`,
    lines: formatTable(listUnfinishedColumns(jobs), jobs.slice(0, rows), screen),
  };
}

function countGpus(state: TopState): number {
  return listVisibleNodes(state).reduce((sum, { gpus = [] }) => sum + gpus.length, 0);
}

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
  'g               toggle between jobs and GPUs',
  'p               pause or resume updates',
  'q               quit',
];
