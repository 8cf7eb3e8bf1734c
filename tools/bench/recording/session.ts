/**
 * The script of the recorded session: the same build on one node and on five. The upper terminal
 * shows the shell with dsh-make's status line, and the lower one `dshctl top`.
 */
import type { Lab } from '../../lab/cluster.ts';
import { startNetnsLab } from '../../lab/netns.ts';
import { destroyLab } from '../../lab/teardown.ts';
import { openScreen, type Screen } from '../../lab/tmux.ts';
import { unpackLua } from '../source-tree.ts';
import type { BenchContext } from '../context.ts';
import { warmUp } from '../bench-lab.ts';
import { type Recorder, createRecorder } from './recorder.ts';
import type { Frame } from './svg-animation.ts';

const hostNames = ['newton', 'kepler', 'galileo', 'curie', 'hopper'];
/**
 * The CPU quota of each host. Together the hosts use less than two CPUs, so they do not compete
 * with each other on a two-core computer.
 */
const QUOTA_PERCENT = 25;
const PROMPT = 'newton$';
const COLUMNS = 80;
const ROWS = { shell: 10, top: 14 };
/**
 * How long the single-node build lasts in the animation. The five-node build is sped up by the same
 * factor as the single-node build.
 */
const SINGLE_NODE_PLAYBACK_MS = 9_000;

/**
 * Starts a lab (a simulated cluster), performs the session in it, and returns the frames of the
 * animation.
 */
export async function recordSession(context: BenchContext): Promise<readonly Frame[]> {
  const directory = `${context.directory}/lab`;
  context.defer(() => destroyLab(directory));
  const lab = await startNetnsLab({ hosts: hostNames, directory, quotaPercent: QUOTA_PERCENT });
  await warmUp(lab, 'newton', hostNames);
  const tree = await unpackLua(`${context.directory}/lua`);

  const shell = await openShell(context, lab, tree, ROWS.shell);
  const top = await openShell(context, lab, tree, ROWS.top);
  await top.enter('dshctl top --sort name');
  await top.waitFor(/5 of 5 nodes usable/);
  const recorder = createRecorder([shell, top], PROMPT);
  await performSession(recorder);
  // The last frame stays on screen, so wait until `dshctl top` no longer lists the finished jobs.
  await top.waitFor(/^0 running/m);
  await recorder.recordStill(5_000);
  return recorder.frames;
}

async function openShell(
  context: BenchContext,
  lab: Lab,
  directory: string,
  rows: number,
): Promise<Screen> {
  const overrides = { LANG: 'C.UTF-8', TIMEFORMAT: 'real %lR' };
  const screen = await openScreen(
    directory,
    { ...lab.environment('newton'), ...overrides },
    {
      columns: COLUMNS,
      rows,
      prompt: PROMPT,
      wrap: (argv) => lab.host('newton').wrapCommand(argv),
    },
  );
  context.defer(screen.close);
  return screen;
}

async function performSession(recorder: Recorder): Promise<void> {
  await recorder.type('dsh -v hostname');
  await recorder.run(() => 300);
  await recorder.recordStill(1_500);
  await recorder.type(`time make -s -j2 linux    # on one node`);
  const singleNodeMs = await recorder.run(() => SINGLE_NODE_PLAYBACK_MS);
  await recorder.recordStill(1_500);
  await recorder.type(`make -s clean; time dsh-make -s -j12 linux    # on all five`);
  await recorder.run((elapsedMs) => (elapsedMs * SINGLE_NODE_PLAYBACK_MS) / singleNodeMs);
}
