/**
 * Tests on a real terminal which process receives keyboard input when dsh is in a pipeline or reads
 * a file.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';
import { openScreen, type Screen } from '../../../tools/lab/tmux.ts';

const directory = createTemporaryDirectory();
let lab: Lab;
let screen: Screen;

/** Expects the shell to be back in the foreground, with the original terminal modes restored. */
async function expectTerminalRestored(): Promise<void> {
  // Wait for the prompt, because earlier input would go to a command that reads the terminal.
  await screen.waitFor(/local>\n?$/);
  await screen.enter('clear; stty -g | cmp - before && echo as "before"');
  await screen.waitFor(/^as before\nlocal>\n?$/m);
}

function writeScript(name: string, ...lines: readonly string[]): void {
  writeFileSync(join(directory, name), `${lines.join('\n')}\n`);
}

const requirements = ['openssh-server', 'openssh-client', 'gcc', 'libc6-dev', 'make'];

describe('keyboard input', { tags: [...requirements, 'tmux', 'less', 'vim-tiny'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());
  beforeEach(async () => {
    screen = await openScreen(directory, lab.environment('h1'));
    await screen.enter('stty -g >before; seq 300 >numbers; clear; echo "begin"');
    // Input typed before the prompt appears is echoed twice, which shifts the following lines.
    await screen.waitFor(/^begin\nlocal>\n?$/m);
  });
  afterEach(() => screen.close());

  test.each([
    ['a pipe', 'seq 300 | dsh -H h2 less'],
    ['a file', 'dsh -H h2 less numbers </dev/null'],
    ['another dsh whose stdin is the terminal', 'dsh -H h2 cat numbers | dsh -H h2 less'],
  ])('goes to a remote pager that reads from %s', async (_, line) => {
    await screen.enter(line);
    await screen.waitFor(/^23\n(:|numbers)$/m);
    await screen.press('Space');
    await screen.waitFor(/^46\n:$/m);
    await screen.press('C-z');
    await screen.waitFor(/Stopped/);
    await expectTerminalRestored();
    await screen.enter('fg');
    await screen.waitFor(/^46\n:$/m);
    await screen.press('q');
    await expectTerminalRestored();
  });

  test('goes to a local pager while the remote command keeps running', async () => {
    await screen.enter(
      `dsh -H h2 sh -c 'cat numbers; until [ -e end ]; do sleep 0.1; done' | less`,
    );
    await screen.waitFor(/^23\n:$/m);
    for (const last of [46, 69, 92, 115, 138]) {
      await screen.press('Space');
      await screen.waitFor(new RegExp(`^${last}\n:$`, 'm'));
    }
    await screen.press('q');
    writeFileSync(join(directory, 'end'), '');
    await expectTerminalRestored();
  });

  test('goes to a local program that reads single keys, even if it starts reading late', async () => {
    writeScript(
      'late',
      'read -r started; stty -icanon -echo </dev/tty; echo ready',
      'until [ -e pressed ]; do sleep 0.1; done',
      'key=$(head -c 1 </dev/tty); stty icanon echo </dev/tty; echo "<$key>"',
    );
    await screen.enter(`dsh -H h2 sh -c 'echo; until [ -e over ]; do sleep 0.1; done' | sh late`);
    await screen.waitFor(/^ready$/m);
    await screen.press('k');
    writeFileSync(join(directory, 'pressed'), '');
    await screen.waitFor(/^<k>$/m);
    writeFileSync(join(directory, 'over'), '');
    await expectTerminalRestored();
  });

  test.each([
    ['a pipe as stdin', 'echo | dsh -H h2 sh prompt'],
    ['/dev/null as stdin', 'dsh -H h2 sh prompt </dev/null'],
    ['the terminal as stdin and a pipe as stdout', 'dsh -H h2 sh prompt | cat'],
  ])('is not echoed at the password prompt of a command with %s', async (_, line) => {
    writeScript(
      'prompt',
      'exec 3<>/dev/tty',
      'stty -echo <&3; printf Password: >&3; read -r word <&3; stty echo <&3',
      'echo; echo "$word" | tr a-z A-Z',
    );
    await screen.enter(line);
    await screen.waitFor(/^Password:$/m);
    await screen.enter('secret');
    expect(await screen.waitFor(/^SECRET$/m)).not.toContain('secret');
    await expectTerminalRestored();
  });

  test('is echoed exactly once at a prompt', async () => {
    writeScript(
      'prompt',
      'exec 3<>/dev/tty; printf "Continue? " >&3; read -r word <&3; echo "<$word>"',
    );
    await screen.enter('dsh -H h2 sh prompt </dev/null');
    await screen.waitFor(/^Continue\?/m);
    await screen.enter('yes');
    await screen.waitFor(/^Continue\? yes\n<yes>\nlocal>$/m);
    await expectTerminalRestored();
  });

  test('does not reach a background command until it moves to the foreground', async () => {
    await screen.enter(`dsh -H h2 sh -c 'echo ready; read x </dev/tty; echo "<$x>"' </dev/null &`);
    await screen.waitFor(/ready$/m);
    await screen.enter('echo for the "shell"');
    await screen.waitFor(/^for the shell$/m);
    await screen.enter('fg');
    await screen.enter('for it');
    await screen.waitFor(/^<for it>$/m);
    await expectTerminalRestored();
  });

  test('is left for the shell if it is typed ahead', async () => {
    const wait = 'echo ready; until [ -e typed ]; do sleep 0.1; done';
    await screen.enter(`dsh -H h2 sh -c '${wait}' </dev/null`);
    await screen.waitFor(/^ready$/m);
    await screen.enter('echo typed "ahead"');
    await screen.waitFor(/^echo typed/m);
    writeFileSync(join(directory, 'typed'), '');
    await screen.waitFor(/^typed ahead$/m);
  });

  test('interrupts the whole pipeline on ^C while the command prompts', async () => {
    await screen.enter(`sleep 1000 | dsh -H h2 sh -c 'printf "Continue? "; read x </dev/tty'`);
    await screen.waitFor(/^Continue\?/m);
    await screen.press('C-c');
    await expectTerminalRestored();
  });

  test('returns to the shell when dsh is terminated', async () => {
    await screen.enter(`seq 300 | sh -c 'echo $$ >pid; exec dsh -H h2 less'`);
    await screen.waitFor(/^23\n:$/m);
    process.kill(Number(readFileSync(join(directory, 'pid'), 'latin1')), 'SIGTERM');
    await expectTerminalRestored();
  });

  test('goes to a remote editor, whose ^Z stops the whole pipeline', async () => {
    await screen.enter('cat numbers | dsh -H h2 vi -u NONE -N -');
    await screen.waitFor(/^1\n2\n/m);
    await screen.press('d', 'd', 'C-z');
    await screen.waitFor(/Stopped/);
    await expectTerminalRestored();
    await screen.enter('fg');
    await screen.waitFor(/^2\n3\n/m);
    await screen.enter(':wq edited');
    await expectTerminalRestored();
    expect(readFileSync(join(directory, 'edited'), 'utf8')).toMatch(/^2\n3\n/);
  });

  test('forwarding does not change the bytes that are written to the terminal', async () => {
    writeScript('lines', String.raw`printf 'a\nb\r\n\tc'`);
    for (const [name, command] of Object.entries({
      local: 'sh lines',
      remote: 'dsh -H h2 sh lines',
    })) {
      await screen.enter(`script -qc '${command} </dev/null' /dev/null </dev/null >${name}`);
    }
    await screen.enter('cmp local remote && wc -c <local');
    await screen.waitFor(/^9$/m);
  });
});
