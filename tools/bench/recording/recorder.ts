/**
 * Types commands into one terminal, and captures the contents of all the given terminals as
 * animation frames.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Screen } from '../../lab/tmux.ts';
import { waitUntil } from '../../lab/wait.ts';
import type { Frame } from './svg-animation.ts';

/** Records a terminal session as frames. */
export interface Recorder {
  readonly frames: readonly Frame[];
  /** Types a command one word at a time, without pressing Enter. */
  type(line: string): Promise<void>;
  /**
   * Presses Enter and records until the prompt returns. Resolves to the elapsed milliseconds.
   *
   * @param toPlaybackMs Given the time that the command really took, returns how long it should
   *   take in the animation.
   */
  run(toPlaybackMs: (elapsedMs: number) => number): Promise<number>;
  /** Records the current screens as a still frame that lasts `ms`. */
  recordStill(ms: number): Promise<void>;
}

/** How long the animation shows each typed word. */
const WORD_MS = 180;
/** How long the animation shows each frame of a running command. */
const FRAME_MS = 500;
/**
 * The interval between captures. Each capture starts processes, so frequent captures would slow
 * down the build that is being recorded.
 */
const CAPTURE_INTERVAL_MS = 500;
/** The time limit of a command: one hour, so that only a hung command reaches it. */
const TIMEOUT_MS = 3_600_000;

/** Creates a recorder that types into the first of `screens`, whose shell shows `prompt`. */
export function createRecorder(screens: readonly [Screen, ...Screen[]], prompt: string): Recorder {
  const [shell] = screens;
  const frames: Frame[] = [];
  const captureAll = async (): Promise<Frame['screens']> =>
    Promise.all(screens.map((screen) => screen.capture()));
  const recordStill = async (ms: number): Promise<void> => {
    frames.push({ screens: await captureAll(), ms });
  };
  const endsWithLine = async (line: string): Promise<boolean> =>
    lastNonEmptyLine(await shell.capture()) === line;

  async function type(line: string): Promise<void> {
    let typed = `${prompt} `;
    for (const word of line.split(/(?<= )(?! )/)) {
      typed += word;
      await shell.press(word);
      await waitUntil(`the shell to show ${typed}`, () => endsWithLine(typed.trimEnd()));
      await recordStill(WORD_MS);
    }
  }

  async function run(toPlaybackMs: (elapsedMs: number) => number): Promise<number> {
    const samples: { readonly atMs: number; readonly screens: Frame['screens'] }[] = [];
    const startMs = performance.now();
    const sinceStartMs = (): number => performance.now() - startMs;
    await shell.press('Enter');
    do {
      if (sinceStartMs() > TIMEOUT_MS) {
        throw new Error('a recorded command did not finish within an hour');
      }
      await sleep(CAPTURE_INTERVAL_MS);
      samples.push({ atMs: sinceStartMs(), screens: await captureAll() });
    } while (lastNonEmptyLine(samples.at(-1)!.screens[0]!) !== prompt);
    const elapsedMs = sinceStartMs();
    const frameCount = Math.max(1, Math.round(toPlaybackMs(elapsedMs) / FRAME_MS));
    for (let index = 1; index <= frameCount; index += 1) {
      const sample = samples.findLast(({ atMs }) => atMs <= (elapsedMs * index) / frameCount)!;
      frames.push({ screens: sample.screens, ms: FRAME_MS });
    }
    return elapsedMs;
  }

  return { frames, type, run, recordStill };
}

function lastNonEmptyLine(lines: readonly string[]): string | undefined {
  return lines.map((line) => line.trimEnd()).findLast((line) => line !== '');
}
