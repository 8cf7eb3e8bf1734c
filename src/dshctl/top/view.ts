/** Renders the state of `dshctl top` as lines of text. */
import { formatTable, type TextColumn, truncateText } from '../../core/text/text-table.ts';
import type { NodeStatus } from '../../core/wire/control.ts';
import { unfinishedColumns } from '../jobs/columns.ts';
import { formatGpus, formatNodes, summarizeNodes } from '../node-table.ts';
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

/** Renders one frame: at most `rows` lines, none wider than the screen. */
export function renderTop(state: TopState, frame: TopFrame): string[] {
  const { rows, screen } = frame;
  const head = [renderSummary(state, frame), renderModes(state, screen)];
  const bodyRows = rows - head.length;
  const lines = state.showsHelp ? renderHelp(screen) : renderTables(state, frame, bodyRows);
  return [...head, ...lines].slice(0, rows);
}

/** Returns how many node rows fit on the screen. */
export function countFittingNodeRows(state: TopState, { rows, user }: TopFrame): number {
  const bodyRows = rows - HEADER_ROWS;
  const panelItemCount = state.showsGpus ? countGpus(state) : listVisibleJobs(state, user).length;
  const nodeCount = listVisibleNodes(state).length;
  // The panel below the node table, which lists jobs or GPUs, gets up to two fifths of the rows, or
  // more if there are few nodes. Nodes get the rest.
  const panelRows = Math.min(
    panelItemCount + PANEL_HEADER_ROWS,
    Math.max(Math.floor(bodyRows * 0.4), bodyRows - nodeCount - 1),
  );
  return Math.max(1, bodyRows - 1 - (panelItemCount > 0 ? panelRows : PANEL_HEADER_ROWS));
}

const HEADER_ROWS = 2;
/** A blank line and a heading. */
const PANEL_HEADER_ROWS = 2;
const CURSOR_WIDTH = 2;

function renderSummary({ nodes, problem }: TopState, { screen, timeOfDay }: TopFrame): string {
  const heading = `dshctl top ${timeOfDay}  `;
  const text = truncateText(
    problem || summarizeNodes(nodes),
    Math.max(0, screen.columns - heading.length),
  );
  return screen.paint('bold', heading) + (problem ? screen.paint('red', text) : text);
}

function renderModes(state: TopState, screen: Screen): string {
  const { order, filter, isEditingFilter, isPaused, showsOwnJobsOnly, isZoomed, selected } = state;
  const modes = [
    `sort ${order}`,
    ...(isEditingFilter || filter !== '' ? [`filter ${filter}${isEditingFilter ? '_' : ''}`] : []),
    ...(isZoomed ? [`node ${selected} only`] : []),
    ...(showsOwnJobsOnly ? ['my jobs'] : []),
    ...(isPaused ? ['paused'] : []),
    isEditingFilter ? 'Enter: apply, Esc: clear' : '?: help, q: quit',
  ];
  const text = state.showsHelp ? 'press any key to return' : modes.join('; ');
  return screen.paint('dim', truncateText(text, screen.columns));
}

function renderTables(state: TopState, frame: TopFrame, rows: number): string[] {
  const { screen, user } = frame;
  const indentedScreen = { ...screen, columns: screen.columns - CURSOR_WIDTH };
  const all = listVisibleNodes(state);
  const nodeRows = countFittingNodeRows(state, frame);
  const selectedIndex = Math.max(
    0,
    all.findIndex(({ name }) => name === state.selected),
  );
  // Keep the cursor in the middle, except near either end of the list.
  const first = Math.max(
    0,
    Math.min(selectedIndex - Math.floor(nodeRows / 2), all.length - nodeRows),
  );
  const visible = all.slice(first, first + nodeRows);
  const table = formatNodes(visible, indentedScreen, [historyColumn(state, screen)]);
  const nodeLines = table.map((line, index) => {
    const isSelected = index > 0 && visible[index - 1]!.name === state.selected;
    return isSelected ? `${screen.paint('cyan', '>')} ${line}` : `  ${line}`;
  });
  if (all.length === 0) nodeLines.push('  no node matches');
  const hiddenCount = all.length - visible.length;
  const range =
    hiddenCount > 0 ? `; nodes ${first + 1} to ${first + visible.length} of ${all.length}` : '';
  const remainingRows = Math.max(0, rows - nodeLines.length - PANEL_HEADER_ROWS);
  const { title, lines } = state.showsGpus
    ? gpuPanel(state, indentedScreen)
    : jobPanel(state, user, indentedScreen, remainingRows);
  return [
    ...nodeLines,
    '',
    screen.paint('bold', truncateText(`${title}${range}`, screen.columns)),
    ...lines.slice(0, remainingRows).map((line) => `  ${line}`),
  ];
}

interface Panel {
  readonly title: string;
  readonly lines: readonly string[];
}

function jobPanel(state: TopState, user: string, screen: Screen, rows: number): Panel {
  const jobs = listVisibleJobs(state, user);
  const title = `${formatCount(jobs.length, 'job')} submitted from this node`;
  return { title, lines: formatTable(unfinishedColumns, jobs.slice(0, rows), screen) };
}

function gpuPanel(state: TopState, screen: Screen): Panel {
  const title = formatCount(countGpus(state), 'GPU');
  return { title, lines: formatGpus(listVisibleNodes(state), screen) };
}

function countGpus(state: TopState): number {
  return listVisibleNodes(state).reduce((sum, { gpus = [] }) => sum + gpus.length, 0);
}

function historyColumn({ history }: TopState, { bar, columns }: Screen): TextColumn<NodeStatus> {
  const width = columns < WIDE_SCREEN_COLUMNS ? 10 : 30;
  const levels = Array.from(bar.heights);
  return {
    title: 'history',
    isNumber: false,
    dropPriority: 5,
    text: ({ name }) =>
      (history.get(name) ?? [])
        .slice(-width)
        .map(
          (loadRatio) =>
            levels[Math.min(levels.length - 1, Math.ceil(loadRatio * (levels.length - 1)))],
        )
        .join('')
        .padStart(width),
  };
}

const WIDE_SCREEN_COLUMNS = 100;

function renderHelp(screen: Screen): string[] {
  const keys = [
    ['up, down, k, j', 'select the previous or next node'],
    ['PgUp, PgDn, Home, End', 'move by a page, or to the first or last node'],
    ['Enter', 'toggle showing only the selected node and its jobs'],
    ['s', 'sort by name, load, free memory, jobs, age or cost'],
    ['/', 'filter by node name, state, user or command'],
    ['Esc', 'show all nodes'],
    ['u', 'toggle showing only your jobs'],
    ['g', 'toggle between jobs and GPUs'],
    ['p', 'pause or resume updates'],
    ['q', 'quit'],
  ] as const;
  return keys.map(([key, text]) => truncateText(`  ${key.padEnd(22)}${text}`, screen.columns));
}
