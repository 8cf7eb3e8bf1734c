/**
 * Implements `dshctl top`, which shows the cluster and refreshes the display until the user quits.
 */
import { readUser } from '../../system/user.ts';
import { exitStatuses, exitError } from '../exit-status.ts';
import { withDaemon } from '../daemon-client.ts';
import { queryWarmNodes } from '../warm-nodes.ts';
import { openFullScreenTerminal } from './terminal.ts';
import type { SortField } from '../node-order.ts';
import { detectScreen } from '../screen.ts';
import { formatTimeOfDay } from '../output.ts';
import { createTopState, handleKey, applyPollResult, type TopState } from './state.ts';
import { countFittingNodeRows, renderTop, type TopFrame } from './view.ts';

interface TopOptions {
  /** In milliseconds. */
  readonly interval: number;
  readonly sort: SortField;
}

/**
 * Runs the full-screen monitor until the user quits.
 *
 * @throws If stdin or stdout is not a terminal, or no daemon is running.
 */
export async function top({ interval, sort }: TopOptions): Promise<void> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) {
    throw exitError(
      'top needs a terminal; in scripts, use dshctl status --json',
      exitStatuses.usage,
    );
  }
  // Report a missing daemon before switching to the alternate screen.
  await withDaemon((daemon) => daemon.counters());
  await runEventLoop(createTopState(sort), interval);
}

/** Runs the event loop, and resolves when the user quits. */
async function runEventLoop(initial: TopState, intervalMs: number): Promise<void> {
  const user = readUser().name;
  let state = initial;
  let isPolling = false;
  let finish: () => void;
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });

  function currentFrame(): TopFrame {
    const { rows, columns } = terminal.size();
    const screen = detectScreen(process.env, { isTTY: true, columns });
    return { rows, screen, timeOfDay: formatTimeOfDay(Date.now()), user };
  }
  function draw(): void {
    terminal.draw(renderTop(state, currentFrame()));
  }
  async function refresh(): Promise<void> {
    // Skip this update if the previous request is still outstanding.
    if (isPolling) return;
    isPolling = true;
    const applyResult = await pollDaemon();
    isPolling = false;
    if (!state.isPaused) state = applyResult(state);
    draw();
  }

  const terminal = openFullScreenTerminal({
    onKey(key) {
      state = handleKey(state, key, countFittingNodeRows(state, currentFrame()));
      if (state.shouldQuit) finish();
      else draw();
    },
    onRedraw: draw,
    onQuit: () => finish(),
  });
  void refresh();
  const timer = setInterval(() => void refresh(), intervalMs);
  try {
    await finished;
  } finally {
    clearInterval(timer);
    terminal.close();
  }
}

/** Queries the daemon, and returns a function that applies the result, or the error, to a state. */
async function pollDaemon(): Promise<(state: TopState) => TopState> {
  const warmNodes = await queryWarmNodes();
  try {
    return await withDaemon(async (daemon) => {
      const [nodes, jobs] = await Promise.all([daemon.nodes(warmNodes), daemon.jobs()]);
      return (state) => applyPollResult(state, nodes, jobs);
    });
  } catch (error) {
    return (state) => ({ ...state, problem: (error as Error).message });
  }
}
