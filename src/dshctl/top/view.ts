/** Renders `dshctl top` as lines. */
import { formatTable, type TextColumn, cutText } from '../../core/text/text-table.ts';
import type { NodeView } from '../../core/wire/control.ts';
import { runningColumns } from '../jobs/columns.ts';
import { formatGpus, formatNodes, summarize } from '../node-table.ts';
import { countText } from '../../core/text/quantity.ts';
import type { Screen } from '../screen.ts';
import { listJobs, listNodes, type TopState } from './state.ts';

export interface TopFrame {
  readonly rows: number;
  /** Includes the width. */
  readonly screen: Screen;
  /** The time of day. */
  readonly clock: string;
  readonly user: string;
}

/** At most `rows` lines, none wider than the screen. */
export function drawTop(state: TopState, frame: TopFrame): string[] {
  const { rows, screen } = frame;
  const head = [drawSummary(state, frame), drawModes(state, screen)];
  const body = rows - head.length;
  const lines = state.isHelp ? drawHelp(screen) : drawTables(state, frame, body);
  return [...head, ...lines].slice(0, rows);
}

/** How many nodes fit on the screen. */
export function countNodeRows(state: TopState, { rows, user }: TopFrame): number {
  const body = rows - HEAD_ROWS;
  const jobs = state.showsGpus ? countGpus(state) : listJobs(state, user).length;
  const nodes = listNodes(state).length;
  // Jobs get two fifths of the rows, or more if there are few nodes. Nodes get the rest.
  const forJobs = Math.min(
    jobs + JOB_HEAD_ROWS,
    Math.max(Math.floor(body * 0.4), body - nodes - 1),
  );
  return Math.max(1, body - 1 - (jobs > 0 ? forJobs : JOB_HEAD_ROWS));
}

const HEAD_ROWS = 2;
/** A blank line and a heading. */
const JOB_HEAD_ROWS = 2;
const MARK_WIDTH = 2;

function drawSummary({ nodes, problem }: TopState, { screen, clock }: TopFrame): string {
  const left = `dshctl top ${clock}  `;
  const text = cutText(problem || summarize(nodes), Math.max(0, screen.columns - left.length));
  return screen.paint('bold', left) + (problem ? screen.paint('red', text) : text);
}

function drawModes(state: TopState, screen: Screen): string {
  const { order, filter, isTyping, isPaused, isMine, isAlone, selected } = state;
  const modes = [
    `sort ${order}`,
    ...(isTyping || filter !== '' ? [`filter ${filter}${isTyping ? '_' : ''}`] : []),
    ...(isAlone ? [`node ${selected} alone`] : []),
    ...(isMine ? ['my jobs'] : []),
    ...(isPaused ? ['paused'] : []),
    isTyping ? 'Enter keeps it, Esc drops it' : '? keys, q quits',
  ];
  const text = state.isHelp ? 'any key goes on' : modes.join('; ');
  return screen.paint('dim', cutText(text, screen.columns));
}

function drawTables(state: TopState, frame: TopFrame, rows: number): string[] {
  const { screen, user } = frame;
  const inner = { ...screen, columns: screen.columns - MARK_WIDTH };
  const all = listNodes(state);
  const room = countNodeRows(state, frame);
  const at = Math.max(
    0,
    all.findIndex(({ name }) => name === state.selected),
  );
  // Keep the cursor in the middle, except near the ends of the list.
  const first = Math.max(0, Math.min(at - Math.floor(room / 2), all.length - room));
  const shown = all.slice(first, first + room);
  const table = formatNodes(shown, inner, [historyColumn(state, screen)]);
  const marked = table.map((line, index) => {
    const isSelected = index > 0 && shown[index - 1]!.name === state.selected;
    return isSelected ? `${screen.paint('cyan', '>')} ${line}` : `  ${line}`;
  });
  if (all.length === 0) marked.push('  no node matches');
  const hidden = all.length - shown.length;
  const range =
    hidden > 0 ? `; nodes ${first + 1} to ${first + shown.length} of ${all.length}` : '';
  const left = Math.max(0, rows - marked.length - JOB_HEAD_ROWS);
  const { title, lines } = state.showsGpus
    ? tableOfGpus(state, inner)
    : tableOfJobs(state, user, inner, left);
  return [
    ...marked,
    '',
    screen.paint('bold', cutText(`${title}${range}`, screen.columns)),
    ...lines.slice(0, left).map((line) => `  ${line}`),
  ];
}

interface Panel {
  readonly title: string;
  readonly lines: readonly string[];
}

function tableOfJobs(state: TopState, user: string, screen: Screen, rows: number): Panel {
  const jobs = listJobs(state, user);
  const title = `${countText(jobs.length, 'job')} started on this machine`;
  return { title, lines: formatTable(runningColumns, jobs.slice(0, rows), screen) };
}

function tableOfGpus(state: TopState, screen: Screen): Panel {
  const title = countText(countGpus(state), 'GPU');
  return { title, lines: formatGpus(listNodes(state), screen) };
}

function countGpus(state: TopState): number {
  return listNodes(state).reduce((sum, { gpus = [] }) => sum + gpus.length, 0);
}

function historyColumn({ history }: TopState, { bar, columns }: Screen): TextColumn<NodeView> {
  const width = columns < WIDE_COLUMNS ? 10 : 30;
  const levels = Array.from(bar.heights);
  return {
    title: 'history',
    isNumber: false,
    rank: 5,
    text: ({ name }) =>
      (history.get(name) ?? [])
        .slice(-width)
        .map((share) => levels[Math.min(levels.length - 1, Math.ceil(share * (levels.length - 1)))])
        .join('')
        .padStart(width),
  };
}

const WIDE_COLUMNS = 100;

function drawHelp(screen: Screen): string[] {
  const keys = [
    ['up, down, k, j', 'the node before, the next one'],
    ['PgUp, PgDn, Home, End', 'further'],
    ['Enter', 'that node alone, with its jobs; and back'],
    ['s', 'another order: by name, load, free memory, jobs, age, cost'],
    ['/', 'filter: by a part of a name, a state, a user, a part of a command'],
    ['Esc', 'all nodes again'],
    ['u', 'only my jobs; and back'],
    ['g', 'GPUs instead of jobs; and back'],
    ['p', 'pause'],
    ['q', 'quit'],
  ] as const;
  return keys.map(([key, text]) => cutText(`  ${key.padEnd(22)}${text}`, screen.columns));
}
