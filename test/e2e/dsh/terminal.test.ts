/**
 * Tests dsh on a real terminal: control keys, window size, job control, and restoration of terminal
 * modes.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { isAlive, parentOf } from '../../native/processes.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { openScreen, type Screen } from '../../../tools/lab/tmux.ts';

const directory = createTemporaryDirectory();
let lab: Lab;
let screen: Screen;

/** Expects the shell to be back in the foreground, with the original terminal modes restored. */
async function expectTerminalRestored(): Promise<void> {
  await screen.enter('clear; stty -g | cmp - before && echo as "before"');
  await screen.waitFor(/^as before$/m);
}

const requirements = ['openssh-server', 'openssh-client', 'gcc', 'libc6-dev', 'make', 'tmux'];

describe('dsh on a terminal', { tags: requirements }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());
  beforeEach(async () => {
    screen = await openScreen(directory, lab.environment('h1'));
    await screen.enter('stty -g >before');
  });
  afterEach(() => screen.close());

  describe.each([
    ['a remote node', 'h2'],
    ['the local node', 'h1'],
  ])('with a command on %s', (_, node) => {
    const dsh = `dsh -H ${node}`;

    test('gives the command a terminal on exactly the streams where the caller has one', async () => {
      const text = 'for fd in 0 1 2; do [ -t $fd ] && echo tty $fd >&2; done\n';
      writeFileSync(join(directory, 'probe'), text);
      await screen.enter(`${dsh} sh probe`);
      await screen.waitFor(/^tty 0\ntty 1\ntty 2$/m);
      await screen.enter(`clear; ${dsh} sh probe | cat`);
      await screen.waitFor(/^tty 0\ntty 2\nlocal>$/m);
    });

    test('passes on the terminal modes and size, and follows resizes', async () => {
      // The remote terminal leaves input processing to the local one, which shows only in the
      // extproc flag.
      const modes = `stty -a | sed "s/ extproc/ -extproc/"`;
      const waitForResize = 'until [ "$(stty size)" = "31 93" ]; do sleep 0.1; done; echo as wide';
      await screen.enter(
        `stty intr ^A; stty -a >modes; ${dsh} sh -c '${modes} | cmp - modes && stty size; ${waitForResize}'`,
      );
      await screen.waitFor(/^24 80$/m);
      await screen.resize(93, 31);
      await screen.waitFor(/^as wide$/m);
    });

    test('exits on SIGTERM while output is suspended by ^S', async () => {
      await screen.enter(`sh -c 'echo $$ >pid; exec ${dsh} yes' </dev/null`);
      await screen.waitFor(/^y\ny\n/m);
      await screen.press('C-s');
      const pid = Number(readFileSync(join(directory, 'pid'), 'latin1'));
      process.kill(pid, 'SIGTERM');
      await waitUntil('dsh to exit', () => !isAlive(pid));
      await screen.press('C-q');
      await screen.waitFor(/Terminated\nlocal>$/m);
      await expectTerminalRestored();
    });

    test('terminates the command with SIGINT on ^C', async () => {
      await screen.enter(`${dsh} sh -c 'echo ready; exec sleep 1000'; echo status $?`);
      await screen.waitFor(/^ready$/m);
      await screen.press('C-c');
      // Wait for the prompt: until dsh releases the terminal, input still goes to the terminated
      // command.
      await screen.waitFor(/^local>\s*$/m);
      await screen.enter('echo status $?');
      await screen.waitFor(/^status 130$/m);
      await expectTerminalRestored();
    });

    test('stops on ^Z and continues on fg, releasing and reacquiring the terminal', async () => {
      await screen.enter(`${dsh} sh -c 'echo ready; read x; echo "<$x>"'`);
      await screen.waitFor(/^ready$/m);
      await screen.press('C-z');
      await screen.waitFor(/Stopped/);
      await expectTerminalRestored();
      await screen.enter('fg');
      await screen.enter('line');
      await screen.waitFor(/^<line>$/m);
      await expectTerminalRestored();
    });

    test('continues on bg after ^Z without reading from the terminal', async () => {
      const pipe = join(directory, `pipe-${node}`);
      await screen.enter(`mkfifo ${pipe}`);
      await screen.enter(`${dsh} sh -c 'echo ready; read x <${pipe}; echo "<$x>"'`);
      await screen.waitFor(/^ready$/m);
      await screen.press('C-z');
      await screen.waitFor(/Stopped/);
      await screen.enter('bg');
      await screen.enter('echo the shell "reads"');
      await screen.waitFor(/^the shell reads$/m);
      await screen.enter(`echo word >${pipe}`);
      await screen.waitFor(/<word>$/m);
      await expectTerminalRestored();
    });
  });

  test('keeps the terminal modes that a local command sets', async () => {
    await screen.enter('dsh -H h1 stty intr ^B; dsh -H h1 true; stty -a');
    await screen.waitFor(/^intr = \^B;/m);
  });

  test('stops and continues the whole shell job, not only dsh', async () => {
    await screen.enter(`sh -c 'dsh -H h2 sh -c "echo ready; read x"; echo after $?'`);
    await screen.waitFor(/^ready$/m);
    await screen.press('C-z');
    await screen.waitFor(/Stopped/);
    await screen.enter('fg');
    await screen.press('Enter');
    await screen.waitFor(/^after 0$/m);
  });

  test('reads no input in the background until it moves to the foreground', async () => {
    await screen.enter(`dsh -H h2 sh -c 'echo ready; read x; echo "<$x>"' &`);
    await screen.waitFor(/ready$/m);
    await screen.enter('echo for the "shell"');
    await screen.waitFor(/^for the shell$/m);
    await screen.enter('fg');
    await screen.enter('for it');
    await screen.waitFor(/^<for it>$/m);
    await expectTerminalRestored();
  });

  test('leaves the terminal modes unchanged for the other commands of a pipeline', async () => {
    await screen.enter(
      'dsh -H h2 tr a b | { read x; echo "<$x>"; stty -g </dev/tty | cmp - before; }',
    );
    await screen.enter('banana');
    await screen.press('C-d');
    await screen.waitFor(/^<bbnbnb>\nlocal>$/m);
  });

  test('gives an interactive remote shell its own job control', async () => {
    await screen.enter(`dsh -H h2 env PS1='remote> ' bash --norc --noprofile -i`);
    await screen.waitFor(/^remote>$/m);
    await screen.enter(`sh -c 'echo ready; exec sleep 1000'`);
    await screen.waitFor(/^ready$/m);
    await screen.press('C-z');
    await screen.waitFor(/Stopped/);
    await screen.enter('jobs');
    await screen.enter('fg');
    await screen.press('C-c');
    await screen.enter('exit 5');
    await screen.waitFor(/^local>$/m);
    await screen.enter('echo status $?');
    await screen.waitFor(/^status 5$/m);
    await expectTerminalRestored();
  });

  test('restores the terminal and reports the node and PID if the runner is killed', async () => {
    await screen.enter(`dsh -H h2 sh -c 'echo "ready $$ $PPID."; exec sleep 1000'`);
    const output = await screen.waitFor(/^ready \d+ \d+\.$/m);
    const [command, supervisor] = /^ready (\d+) (\d+)/m.exec(output)!.slice(1).map(Number);
    process.kill(parentOf(supervisor!), 'SIGKILL');
    await screen.waitFor(new RegExp(`^dsh: h2: connection lost: .*process ${command}`, 'm'));
    await waitUntil('the command to exit', () => !isAlive(command!));
    await screen.enter('echo status $?');
    await screen.waitFor(/^status 123$/m);
    await expectTerminalRestored();
  });
});
