/**
 * The session that is recorded: the same build on one machine and on five. The shell is above, and
 * below it `dshctl top` shows what the machines do.
 */
import type { Lab } from '../../lab/cluster.ts';
import { startNetnsLab } from '../../lab/netns.ts';
import { endLab } from '../../lab/teardown.ts';
import { openScreen, type Screen } from '../../lab/tmux.ts';
import { unpackLua } from '../source-tree.ts';
import type { Setting } from '../context.ts';
import { warmUp } from '../bench-lab.ts';
import { type Camera, createCamera } from './recorder.ts';
import type { Frame } from './svg-animation.ts';

const names = ['newton', 'kepler', 'galileo', 'curie', 'hopper'];
/** Together they need less than two CPUs, so that the hosts do not wait for each other. */
const QUOTA_PERCENT = 25;
const PROMPT = 'newton$';
const COLUMNS = 80;
const ROWS = { shell: 10, top: 14 };
/** How long the build on one machine lasts in the film; that on five is as many times faster. */
const BUILD_MS = 9_000;

export async function recordSession(setting: Setting): Promise<readonly Frame[]> {
  const directory = `${setting.directory}/lab`;
  setting.atEnd(() => endLab(directory));
  const lab = await startNetnsLab({ hosts: names, directory, quotaPercent: QUOTA_PERCENT });
  await warmUp(lab, 'newton', names);
  const tree = await unpackLua(`${setting.directory}/lua`);

  const shell = await openShell(setting, lab, tree.directory, ROWS.shell);
  const top = await openShell(setting, lab, tree.directory, ROWS.top);
  await top.enter('dshctl top --sort name');
  await top.shows(/5 of 5 nodes usable/);
  const camera = createCamera([shell, top], PROMPT);
  await film(camera);
  // The last frame stands still: it must not show the jobs of a moment ago.
  await top.shows(/^0 jobs started/m);
  await camera.hold(5_000);
  return camera.frames;
}

async function openShell(
  setting: Setting,
  lab: Lab,
  directory: string,
  rows: number,
): Promise<Screen> {
  const own = { LANG: 'C.UTF-8', TIMEFORMAT: 'real %lR' };
  const screen = await openScreen(
    directory,
    { ...lab.environment('newton'), ...own },
    {
      columns: COLUMNS,
      rows,
      prompt: PROMPT,
      wrap: (words) => lab.host('newton').words(words),
    },
  );
  setting.atEnd(screen.close);
  return screen;
}

async function film(camera: Camera): Promise<void> {
  await camera.type('dsh -v hostname');
  await camera.run(() => 300);
  await camera.hold(1_500);
  await camera.type(`time make -s -j2 linux    # on this machine`);
  const aloneMs = await camera.run(() => BUILD_MS);
  await camera.hold(1_500);
  await camera.type(`make -s clean; time make -s -j10 linux CC="dsh gcc"    # on all five`);
  await camera.run((tookMs) => (tookMs * BUILD_MS) / aloneMs);
}
