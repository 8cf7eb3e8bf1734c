/** A shell with job control at a real terminal, provided by tmux. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readProcess, waitUntilGone } from './process-table.ts';
import { DEADLINE_MS, waitUntil } from './wait.ts';

export interface Screen {
  /** Types keys as tmux names them, such as `C-z`; other words are typed letter by letter. */
  press(...keys: readonly string[]): Promise<void>;
  /** Types a line for the shell or the program that reads. */
  enter(line: string): Promise<void>;
  /** Waits until the screen, without blank lines and with long ones whole, shows it, and returns what it shows. */
  shows(wanted: RegExp): Promise<string>;
  /** The lines of the screen as they are, with the escape sequences of their colours. */
  capture(): Promise<readonly string[]>;
  resize(columns: number, rows: number): Promise<void>;
  close(): Promise<void>;
}

export interface ScreenOptions {
  readonly columns?: number;
  readonly rows?: number;
  /** The shell's prompt, which a space follows. */
  readonly prompt?: string;
  /** Changes the command that starts the shell, for example to run it on another host. */
  readonly wrap?: (words: readonly string[]) => readonly string[];
}

/** The shell runs in `directory` and has `environment`. */
export async function openScreen(
  directory: string,
  environment: NodeJS.ProcessEnv,
  { columns = 80, rows = 24, prompt = 'here>', wrap = (words) => words }: ScreenOptions = {},
): Promise<Screen> {
  const folder = mkdtempSync(join(tmpdir(), 'dsh-tmux-'));

  // A server of its own, with no configuration but tmux's defaults.
  async function tmux(...words: readonly string[]): Promise<string> {
    const args = ['-S', join(folder, 'socket'), '-f', '/dev/null', ...words];
    // Not execa: the terminal benchmark times these calls, and execa adds several milliseconds.
    const options = { cwd: directory, env: environment, timeout: DEADLINE_MS };
    const { stdout } = await promisify(execFile)('tmux', args, options);
    return stdout;
  }

  let seen = '';
  const screen: Screen = {
    async press(...keys) {
      await tmux('send-keys', '--', ...keys);
    },
    async enter(line) {
      await tmux('send-keys', '-l', '--', line);
      await tmux('send-keys', 'Enter');
    },
    async shows(wanted) {
      await waitUntil(`the screen to show ${String(wanted)}`, async () => {
        seen = (await tmux('capture-pane', '-pJ')).replace(/(?:[ \t]*\n)+/g, '\n');
        return wanted.test(seen);
      }).catch((error: Error) => {
        throw new Error(`${error.message}; it shows:\n${seen}`);
      });
      return seen;
    },
    async capture() {
      return (await tmux('capture-pane', '-ep')).replace(/\n$/, '').split('\n');
    },
    async resize(width, height) {
      await tmux('resize-window', '-x', `${width}`, '-y', `${height}`);
    },
    async close() {
      const shell = readProcess(Number(await tmux('display-message', '-p', '#{pane_pid}')));
      await tmux('kill-server');
      // It may still save its history.
      if (shell) await waitUntilGone([shell]);
      rmSync(folder, { recursive: true });
    },
  };
  try {
    const shell = wrap(['env', `PS1=${prompt} `, 'bash', '--norc', '--noprofile', '-i']);
    await tmux('new-session', '-d', '-x', `${columns}`, '-y', `${rows}`, ...shell);
    await waitUntil('the prompt', async () => (await screen.capture())[0]!.startsWith(prompt));
    return screen;
  } catch (error) {
    await screen.close();
    throw error;
  }
}
