/** The ink application of `dshctl top`, which feeds keys and polls of the daemon into its state. */
import { setTimeout } from 'node:timers/promises';
import { type Key, useApp, useInput, useStdout } from 'ink';
import { useEffect, useState } from 'react';
import { readUser } from '../../os/user.ts';
import { withDaemon } from '../../clients/daemon/daemon-client.ts';
import type { SortField } from '../nodes/node-order.ts';
import { formatTimeOfDay } from '../../cli/output.ts';
import { detectScreen } from '../screen.ts';
import { queryWarmNodes } from '../nodes/warm-nodes.ts';
import { applyPollResult, createTopState, handleKey, type TopState } from './state.ts';
import { renderFullScreen } from './terminal.ts';
import { countFittingNodeRows, TopView } from './view.tsx';

const CLEAR_SCREEN = '\u001b[2J\u001b[H';
const ROWS_DEFAULT = 24;

/** Runs the application until the user quits. */
export function runTop(sort: SortField, intervalMs: number): Promise<void> {
  return renderFullScreen(<Top sort={sort} intervalMs={intervalMs} user={readUser().name} />);
}

function Top({ sort, intervalMs, user }: { sort: SortField; intervalMs: number; user: string }) {
  const [state, setState] = useState(createTopState(sort));
  const { exit } = useApp();
  const { write } = useStdout();
  // ink repaints the frame after each write.
  const repaint = (): void => write(CLEAR_SCREEN);
  // The last row holds the cursor.
  const rows = (process.stdout.rows || ROWS_DEFAULT) - 1;
  const frame = { rows, screen: detectScreen(), timeOfDay: formatTimeOfDay(Date.now()), user };

  useEffect(() => {
    void pollDaemon(intervalMs, setState);
    process.on('SIGCONT', repaint);
    process.stdout.on('resize', () => setState((current) => ({ ...current })));
  }, []);
  useEffect(() => {
    if (state.shouldQuit) exit();
  });
  useInput((input, key) => {
    if (key.ctrl && input === 'z') process.kill(process.pid, 'SIGTSTP');
    if (key.ctrl && input === 'l') repaint();
    for (const name of listKeyNames(input, key)) {
      setState((current) => handleKey(current, name, countFittingNodeRows(current, frame)));
    }
  });
  return <TopView state={state} frame={frame} />;
}

/** Polls for as long as the process runs, without keeping it alive. */
async function pollDaemon(
  intervalMs: number,
  update: (change: (state: TopState) => TopState) => void,
): Promise<never> {
  for (;;) {
    const warmNodes = await queryWarmNodes();
    await withDaemon(async (daemon) => {
      const [nodes, jobs] = await Promise.all([daemon.nodes(warmNodes), daemon.jobs()]);
      update((state) => (state.isPaused ? state : applyPollResult(state, nodes, jobs)));
    }).catch(({ message }: Error) => update((state) => ({ ...state, problem: message })));
    await setTimeout(intervalMs, undefined, { ref: false });
  }
}

const controlKeyNames: Readonly<Record<string, string>> = { '\r': 'return', '\u007f': 'delete' };

/** Splits an input event into key presses, because ink reports keys that arrive together as one. */
function listKeyNames(input: string, key: Key): string[] {
  if (key.ctrl) return [];
  const names =
    input === ''
      ? Object.keys(key).filter((name) => name !== 'escape' && key[name as keyof Key])
      : Array.from(input, (character) => controlKeyNames[character] ?? character);
  return key.meta ? ['escape', ...names] : names;
}
