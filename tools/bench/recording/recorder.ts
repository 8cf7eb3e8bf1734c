/** Types commands into the first of several screens, and keeps what they all show. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Screen } from '../../lab/tmux.ts';
import { waitUntil } from '../../lab/wait.ts';
import type { Frame } from './svg-animation.ts';

export interface Camera {
  readonly frames: readonly Frame[];
  /** Types a line word by word, and does not enter it yet. */
  type(line: string): Promise<void>;
  /**
   * Enters the line and films until the prompt is back; returns the milliseconds that this took.
   * `showFor` says from these how long it lasts in the film.
   */
  run(showFor: (tookMs: number) => number): Promise<number>;
  /** Shows the screens as they are for some time. */
  hold(ms: number): Promise<void>;
}

const WORD_MS = 180;
const FRAME_MS = 500;
/** Each look starts processes, which must not slow down the build. */
const SAMPLE_MS = 500;
/** An hour: it ends what hangs, not what is slow. */
const DEADLINE_MS = 3_600_000;

export function createCamera(screens: readonly [Screen, ...Screen[]], prompt: string): Camera {
  const [shell] = screens;
  const frames: Frame[] = [];
  const look = async (): Promise<Frame['screens']> =>
    Promise.all(screens.map((screen) => screen.capture()));
  const hold = async (ms: number): Promise<void> => {
    frames.push({ screens: await look(), ms });
  };
  const showsLast = async (line: string): Promise<boolean> =>
    lastLine(await shell.capture()) === line;

  async function type(line: string): Promise<void> {
    let typed = `${prompt} `;
    for (const word of line.split(/(?<= )(?! )/)) {
      typed += word;
      await shell.press(word);
      await waitUntil(`the shell to show ${typed}`, () => showsLast(typed.trimEnd()));
      await hold(WORD_MS);
    }
  }

  async function run(showFor: (tookMs: number) => number): Promise<number> {
    const samples: { readonly atMs: number; readonly screens: Frame['screens'] }[] = [];
    const startMs = performance.now();
    const now = (): number => performance.now() - startMs;
    await shell.press('Enter');
    do {
      if (now() > DEADLINE_MS) throw new Error('a recorded command has not ended within an hour');
      await sleep(SAMPLE_MS);
      samples.push({ atMs: now(), screens: await look() });
    } while (lastLine(samples.at(-1)!.screens[0]!) !== prompt);
    const tookMs = now();
    const count = Math.max(1, Math.round(showFor(tookMs) / FRAME_MS));
    for (let index = 1; index <= count; index += 1) {
      const sample = samples.findLast(({ atMs }) => atMs <= (tookMs * index) / count)!;
      frames.push({ screens: sample.screens, ms: FRAME_MS });
    }
    return tookMs;
  }

  return { frames, type, run, hold };
}

function lastLine(lines: readonly string[]): string | undefined {
  return lines.map((line) => line.trimEnd()).findLast((line) => line !== '');
}
