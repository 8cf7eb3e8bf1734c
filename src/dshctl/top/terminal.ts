/** Adds what ink lacks for a full-screen program: the alternate screen, and job control. */
import { render } from 'ink';
import type { ReactNode } from 'react';

const ENTER_FULL_SCREEN = '\u001b[?1049h\u001b[?25l\u001b[2J\u001b[H';
const LEAVE_FULL_SCREEN = '\u001b[?25h\u001b[?1049l';

/** Shows an ink application on the alternate screen until it exits or a signal terminates it. */
export async function renderFullScreen(application: ReactNode): Promise<void> {
  // If the terminal is gone, SIGHUP follows.
  for (const stream of [process.stdin, process.stdout]) stream.on('error', () => {});
  const leave = (): void => setFullScreen(false);
  setFullScreen(true);
  process.on('exit', leave).on('SIGCONT', () => setFullScreen(true));
  process.on('SIGTSTP', () => {
    leave();
    process.kill(process.pid, 'SIGSTOP');
  });

  // Hide the height from ink, which erases the scrollback when the terminal shrinks below a frame.
  const stdout = new Proxy(process.stdout, {
    get: (target, key): unknown => (key === 'rows' ? Infinity : Reflect.get(target, key)),
  });
  const { unmount, waitUntilExit } = render(application, { stdout, patchConsole: false });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT']) {
    process.on(signal, () => unmount());
  }
  await waitUntilExit().finally(() => {
    process.off('exit', leave);
    leave();
  });
}

function setFullScreen(isOn: boolean): void {
  process.stdin.setRawMode(isOn);
  process.stdout.write(isOn ? ENTER_FULL_SCREEN : LEAVE_FULL_SCREEN);
}
