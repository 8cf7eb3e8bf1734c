/** Drives an interactive shell with job control on a real terminal, provided by tmux. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { readProcess, waitUntilExited } from './process-table.ts';
import { TIMEOUT_MS, waitUntil } from './wait.ts';

/** A terminal that a test can type into and read. */
export interface Screen {
  /** Sends keystrokes by their tmux names, such as `C-z`. Other strings are typed literally. */
  press(...keys: readonly string[]): Promise<void>;
  /** Types a line and presses Enter. */
  enter(line: string): Promise<void>;
  /**
   * Waits until the screen's text matches `pattern`, and returns that text. Before matching, blank
   * lines are removed and wrapped lines are joined.
   */
  waitFor(pattern: RegExp): Promise<string>;
  /** Returns the screen's lines unmodified, including the escape sequences for colors. */
  capture(): Promise<readonly string[]>;
  /** Returns the text of the scrollback and the screen, with wrapped lines joined. */
  readScrollback(): Promise<string>;
  resize(columns: number, rows: number): Promise<void>;
  close(): Promise<void>;
}

/** The size of the terminal, and how to start its shell. */
export interface ScreenOptions {
  readonly columns?: number;
  readonly rows?: number;
  /** The shell's prompt, without the trailing space. */
  readonly prompt?: string;
  /** Wraps the command that starts the shell, for example to run it on a lab host. */
  readonly wrap?: (argv: readonly string[]) => readonly string[];
}

/**
 * Starts bash in a new terminal, with the given directory and environment, and waits for its
 * prompt.
 */
export async function openScreen(
  directory: string,
  environment: NodeJS.ProcessEnv,
  { columns = 80, rows = 24, prompt = 'local>', wrap = (argv) => argv }: ScreenOptions = {},
): Promise<Screen> {
  const socketDirectory = mkdtempSync(join(tmpdir(), 'dsh-tmux-'));

  // Uses a private tmux server with the default configuration.
  async function tmux(...argv: readonly string[]): Promise<string> {
    const args = ['-S', join(socketDirectory, 'socket'), '-f', '/dev/null', ...argv];
    // This uses execFile, because tests poll the screen with this call and execa would add several
    // milliseconds to each poll.
    const options = { cwd: directory, env: environment, timeout: TIMEOUT_MS };
    const { stdout } = await promisify(execFile)('tmux', args, options);
    return stdout;
  }

  let text = '';
  const screen: Screen = {
    async press(...keys) {
      await tmux('send-keys', '--', ...keys);
    },
    async enter(line) {
      await tmux('send-keys', '-l', '--', line);
      await tmux('send-keys', 'Enter');
    },
    async waitFor(pattern) {
      await waitUntil(`the screen to show ${String(pattern)}`, async () => {
        text = (await tmux('capture-pane', '-pJ')).replace(/(?:[ \t]*\n)+/g, '\n');
        return pattern.test(text);
      }).catch((error: Error) => {
        throw new Error(`${error.message}; the screen shows:\n${text}`, { cause: error });
      });
      return text;
    },
    async capture() {
      return (await tmux('capture-pane', '-ep')).replace(/\n$/, '').split('\n');
    },
    readScrollback: () => tmux('capture-pane', '-pJ', '-S', '-'),
    async resize(width, height) {
      await tmux('resize-window', '-x', `${width}`, '-y', `${height}`);
    },
    async close() {
      const shell = readProcess(Number(await tmux('display-message', '-p', '#{pane_pid}')));
      await tmux('kill-server');
      // The shell may still be saving its history.
      if (shell) await waitUntilExited([shell]);
      rmSync(socketDirectory, { recursive: true });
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
