/** `dshctl top`: shows the cluster and refreshes it until the user quits. */
import { readUser } from '../../system/user.ts';
import { exitStatuses, failure } from '../exit-status.ts';
import { withDaemon } from '../daemon-client.ts';
import { openLiveTerminal } from './terminal.ts';
import type { SortField } from '../node-order.ts';
import { describeScreen } from '../screen.ts';
import { formatClock } from '../output.ts';
import { createTopState, pressKey, updateTop, type TopState } from './state.ts';
import { countNodeRows, drawTop, type TopFrame } from './view.ts';

interface TopOptions {
  /** In milliseconds. */
  readonly interval: number;
  readonly sort: SortField;
}

export async function top({ interval, sort }: TopOptions): Promise<void> {
  if (!process.stdin.isTTY || !process.stdout.isTTY) {
    throw failure(
      'top needs a terminal; programs can use dshctl status --json',
      exitStatuses.misuse,
    );
  }
  // If there is no daemon at the start, report that before switching the screen.
  await withDaemon((daemon) => daemon.counters());
  await watch(createTopState(sort), interval);
}

/** Resolves when the user quits. */
async function watch(initial: TopState, intervalMs: number): Promise<void> {
  const user = readUser().name;
  let state = initial;
  let isLooking = false;
  let finish: () => void;
  const finished = new Promise<void>((resolve) => {
    finish = resolve;
  });

  function frame(): TopFrame {
    const { rows, columns } = terminal.size();
    const screen = describeScreen(process.env, { isTTY: true, columns });
    return { rows, screen, clock: formatClock(Date.now()), user };
  }
  function draw(): void {
    terminal.draw(drawTop(state, frame()));
  }
  async function refresh(): Promise<void> {
    // Do not ask again while the daemon has not answered yet.
    if (isLooking) return;
    isLooking = true;
    const change = await look();
    isLooking = false;
    if (!state.isPaused) state = change(state);
    draw();
  }

  const terminal = openLiveTerminal({
    onKey(key) {
      state = pressKey(state, key, countNodeRows(state, frame()));
      if (state.isOver) finish();
      else draw();
    },
    onChange: draw,
    onEnd: () => finish(),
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

/** Asks the daemon, and returns what that changes. */
async function look(): Promise<(state: TopState) => TopState> {
  try {
    return await withDaemon(async (daemon) => {
      const [nodes, jobs] = await Promise.all([daemon.nodes(), daemon.jobs()]);
      return (state) => updateTop(state, nodes, jobs);
    });
  } catch (error) {
    return (state) => ({ ...state, problem: (error as Error).message });
  }
}
