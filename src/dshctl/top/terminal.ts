/**
 * Drives a terminal for a full-screen program: it uses the alternate screen and reads single key
 * presses, and restores the terminal on exit, suspend or a signal. ECMA-48 and xterm's private
 * modes suffice for this, so no library is used.
 */
import { writeSync } from 'node:fs';
import { emitKeypressEvents, type Key } from 'node:readline';

interface FullScreenTerminal {
  /** Replaces the whole screen. Lines must not be wider than the terminal. */
  draw(lines: readonly string[]): void;
  size(): { readonly rows: number; readonly columns: number };
  /** Restores the terminal. A second call does nothing. */
  close(): void;
}

interface TerminalHandlers {
  /** Called with a character, or a key name such as `pageup`. */
  onKey(key: string): void;
  /** Called when the screen must be redrawn, as after a resize or SIGCONT. */
  onRedraw(): void;
  /** Called on Ctrl-C or a termination signal. */
  onQuit(): void;
}

const ESCAPE = '\u001b';
/**
 * Switches to the alternate screen and hides the cursor. Disables line wrapping too, because the
 * terminal may shrink before this program notices.
 */
const ENTER_FULL_SCREEN = `${ESCAPE}[?1049h${ESCAPE}[?25l${ESCAPE}[?7l${ESCAPE}[2J`;
const LEAVE_FULL_SCREEN = `${ESCAPE}[?7h${ESCAPE}[?25h${ESCAPE}[?1049l`;

/** Switches the terminal to raw mode and the alternate screen, until `close` is called. */
export function openFullScreenTerminal(handlers: TerminalHandlers): FullScreenTerminal {
  const { stdin, stdout } = process;
  let isActive = false;

  function enter(): void {
    if (isActive) return;
    isActive = true;
    stdin.setRawMode(true);
    writeOut(ENTER_FULL_SCREEN);
  }

  function leave(): void {
    if (!isActive) return;
    isActive = false;
    stdin.setRawMode(false);
    writeOut(LEAVE_FULL_SCREEN);
  }

  function suspend(): void {
    leave();
    // This program handles SIGTSTP, so that signal no longer stops the process. SIGSTOP does.
    process.kill(process.pid, 'SIGSTOP');
  }

  function resume(): void {
    enter();
    handlers.onRedraw();
  }

  function onKeypress(_: unknown, { ctrl, name = '', sequence = '' }: Key): void {
    // If a key follows Escape closely, Node.js reports both as one key press.
    const isEscapePrefixed = sequence.startsWith(ESCAPE) && sequence.length === 2;
    if (isEscapePrefixed || sequence.startsWith(ESCAPE + ESCAPE)) handlers.onKey('escape');
    const text = sequence.replace(ESCAPE, '');
    if (ctrl && name === 'c') handlers.onQuit();
    else if (ctrl && name === 'z') suspend();
    else if (ctrl && name === 'l') handlers.onRedraw();
    else handlers.onKey(/^\P{Cc}$/u.test(text) ? text : name);
  }

  const quitSignals = ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'] as const;
  for (const signal of quitSignals) process.on(signal, handlers.onQuit);
  process.on('SIGTSTP', suspend);
  process.on('SIGCONT', resume);
  stdout.on('resize', handlers.onRedraw);
  emitKeypressEvents(stdin);
  stdin.on('keypress', onKeypress).resume();
  // Restores the terminal even after an unexpected error.
  process.on('exit', leave);
  enter();

  return {
    draw(lines) {
      if (!isActive) return;
      const text = lines.map((line) => `${line}${ESCAPE}[K`).join('\r\n');
      writeOut(`${ESCAPE}[H${text}${ESCAPE}[J`);
    },
    size: () => ({ rows: stdout.rows, columns: stdout.columns }),
    close() {
      leave();
      stdin.off('keypress', onKeypress).pause();
      stdout.off('resize', handlers.onRedraw);
      process.off('SIGTSTP', suspend).off('SIGCONT', resume).off('exit', leave);
      for (const signal of quitSignals) process.off(signal, handlers.onQuit);
    },
  };
}

/**
 * Writes to the terminal. Errors are ignored, because if the terminal is gone, SIGHUP will
 * terminate the program shortly.
 */
function writeOut(text: string): void {
  try {
    writeSync(1, text);
  } catch {
    // The terminal is gone.
  }
}
