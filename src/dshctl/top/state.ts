/**
 * The state of `dshctl top` and its key bindings, as pure functions without a terminal or clock.
 */
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import { isFinished, jobKey } from '../../core/jobs/job-state.ts';
import { compareBy, loadPerCpu, type SortField, sortFields } from '../nodes/node-order.ts';

/** Everything that `dshctl top` displays, and its current modes. */
export interface TopState {
  readonly nodes: readonly NodeStatus[];
  /** The running and pending jobs. */
  readonly jobs: readonly JobReport[];
  /** The recent load per CPU of each node, newest last. */
  readonly history: ReadonlyMap<string, readonly number[]>;
  readonly order: SortField;
  readonly filter: string;
  /** Whether key presses currently edit the filter. */
  readonly isEditingFilter: boolean;
  /** The node under the cursor. */
  readonly selected: string | undefined;
  /** Whether only the selected node and its jobs are shown. */
  readonly isZoomed: boolean;
  readonly showsOwnJobsOnly: boolean;
  /** Whether the GPUs also get the rows of the jobs. */
  readonly showsGpus: boolean;
  readonly isPaused: boolean;
  readonly showsHelp: boolean;
  readonly shouldQuit: boolean;
  /** The error message of the last poll of the daemon, or empty if that poll succeeded. */
  readonly problem: string;
}

const HISTORY_MAX = 60;

/** Returns the initial state, which has no data yet. */
export function createTopState(order: SortField): TopState {
  return {
    nodes: [],
    jobs: [],
    history: new Map(),
    order,
    filter: '',
    isEditingFilter: false,
    selected: undefined,
    isZoomed: false,
    showsOwnJobsOnly: false,
    showsGpus: false,
    isPaused: false,
    showsHelp: false,
    shouldQuit: false,
    problem: '',
  };
}

/** Returns the state after a successful poll of the daemon. */
export function applyPollResult(
  state: TopState,
  nodes: readonly NodeStatus[],
  jobs: readonly JobReport[],
): TopState {
  const history = new Map(
    nodes.map((node) => {
      const before = state.history.get(node.name) ?? [];
      return [node.name, [...before.slice(1 - HISTORY_MAX), loadPerCpu(node)]];
    }),
  );
  return { ...state, nodes, jobs: jobs.filter((job) => !isFinished(job)), history, problem: '' };
}

/** Returns the visible nodes in display order. */
export function listVisibleNodes(state: TopState): readonly NodeStatus[] {
  const { nodes, jobs, filter, order, isZoomed, selected } = state;
  if (isZoomed) return nodes.filter(({ name }) => name === selected);
  const nodesWithMatchingJobs = new Set(
    jobs.filter((job) => matchesJob(job, filter)).map(({ node }) => node),
  );
  return nodes
    .filter((node) => matchesNode(node, filter) || nodesWithMatchingJobs.has(node.name))
    .toSorted(compareBy(order));
}

/** Returns the visible jobs, in queue order. */
export function listVisibleJobs(state: TopState, user: string): readonly JobReport[] {
  const { jobs, nodes, filter, showsOwnJobsOnly, isZoomed, selected } = state;
  const wanted = jobs.filter((job) => !showsOwnJobsOnly || job.user === user);
  if (isZoomed) return wanted.filter(({ node }) => node === selected);
  const matchingNodes = new Set(
    nodes.filter((each) => matchesNode(each, filter)).map(({ name }) => name),
  );
  return wanted.filter((job) => matchesJob(job, filter) || matchingNodes.has(job.node));
}

/**
 * Returns the state after a key press.
 *
 * @param key A character, or ink's name for a key, such as `pageUp`.
 * @param pageRows The number of rows that Page Up and Page Down move.
 */
export function handleKey(state: TopState, key: string, pageRows: number): TopState {
  if (state.isEditingFilter) return editFilter(state, key);
  if (state.showsHelp) return { ...state, showsHelp: false, shouldQuit: key === 'q' };
  const move = cursorMovesByKey[key];
  if (move) return moveCursor(state, move, pageRows);
  switch (key) {
    case 'q':
      return { ...state, shouldQuit: true };
    case 's':
      return { ...state, order: nextOf(sortFields, state.order) };
    case '/':
      return { ...state, isEditingFilter: true, isZoomed: false };
    case 'return':
      return { ...state, isZoomed: !state.isZoomed && state.selected !== undefined };
    case 'escape':
      return { ...state, isZoomed: false, filter: state.isZoomed ? state.filter : '' };
    case 'u':
      return { ...state, showsOwnJobsOnly: !state.showsOwnJobsOnly };
    case 'g':
      return { ...state, showsGpus: !state.showsGpus };
    case 'p':
      return { ...state, isPaused: !state.isPaused };
    case '?':
    case 'h':
      return { ...state, showsHelp: true };
    default:
      return state;
  }
}

/** Computes the cursor's new position in the node list from its current one. */
type CursorMove = (index: number, pageRows: number, lastIndex: number) => number;

const cursorMovesByKey: Readonly<Record<string, CursorMove | undefined>> = {
  upArrow: (index) => index - 1,
  k: (index) => index - 1,
  downArrow: (index) => index + 1,
  j: (index) => index + 1,
  pageUp: (index, pageRows) => index - pageRows,
  pageDown: (index, pageRows) => index + pageRows,
  home: () => 0,
  end: (_, __, lastIndex) => lastIndex,
};

function moveCursor(state: TopState, move: CursorMove, pageRows: number): TopState {
  // Even when zoomed in on one node, the keys move through the list of all matching nodes.
  const nodes = listVisibleNodes({ ...state, isZoomed: false });
  const lastIndex = nodes.length - 1;
  const index = nodes.findIndex(({ name }) => name === state.selected);
  const next = index < 0 ? 0 : Math.min(lastIndex, Math.max(0, move(index, pageRows, lastIndex)));
  return { ...state, selected: nodes[next]?.name };
}

function editFilter(state: TopState, key: string): TopState {
  if (key === 'return') return { ...state, isEditingFilter: false };
  if (key === 'escape') return { ...state, isEditingFilter: false, filter: '' };
  if (key === 'backspace' || key === 'delete') {
    return { ...state, filter: state.filter.replace(/.$/u, '') };
  }
  return /^.$/u.test(key) ? { ...state, filter: state.filter + key } : state;
}

function matchesNode({ name, state }: NodeStatus, filter: string): boolean {
  return name.includes(filter) || state === filter;
}

function matchesJob(job: JobReport, filter: string): boolean {
  const texts = [jobKey(job), job.state, job.name ?? '', job.command];
  return texts.some((text) => text.includes(filter));
}

function nextOf<Item>(list: readonly Item[], current: Item): Item {
  return list[(list.indexOf(current) + 1) % list.length]!;
}
