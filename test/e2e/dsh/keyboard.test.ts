/** Which program gets the keys if dsh is in a pipeline or reads a file, at a real terminal. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { Lab } from '../../../tools/lab/cluster.ts';
import { startLoopbackLab } from '../../../tools/lab/loopback.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';
import { openScreen, type Screen } from '../../../tools/lab/tmux.ts';

const directory = createTemporaryFolder();
let lab: Lab;
let screen: Screen;

/** The shell has the terminal again, with the modes of the beginning. */
async function expectModesOfBefore(): Promise<void> {
  // What is typed earlier goes to a command whose input is the terminal.
  await screen.shows(/here>\n?$/);
  await screen.enter('clear; stty -g | cmp - before && echo as "before"');
  await screen.shows(/^as before\nhere>\n?$/m);
}

function writeScript(name: string, ...lines: readonly string[]): void {
  writeFileSync(join(directory, name), `${lines.join('\n')}\n`);
}

const requirements = ['openssh-server', 'openssh-client', 'gcc', 'libc6-dev', 'make'];

describe('the keyboard', { tags: [...requirements, 'tmux', 'less', 'vim-tiny'] }, () => {
  beforeAll(async () => {
    lab = await startLoopbackLab({ hosts: 2 });
  });
  afterAll(() => lab.close());
  beforeEach(async () => {
    screen = await openScreen(directory, lab.environment('h1'));
    await screen.enter('stty -g >before; seq 300 >numbers; clear; echo "begin"');
    // What is typed before the prompt is echoed twice, and the lines after it are out of place.
    await screen.shows(/^begin\nhere>\n?$/m);
  });
  afterEach(() => screen.close());

  test.each([
    ['a pipe', 'seq 300 | dsh -H h2 less'],
    ['a file', 'dsh -H h2 less numbers </dev/null'],
    ['another dsh, whose input is the terminal', 'dsh -H h2 cat numbers | dsh -H h2 less'],
  ])('is that of a pager there, which reads %s', async (_, line) => {
    await screen.enter(line);
    await screen.shows(/^23\n(:|numbers)$/m);
    await screen.press('Space');
    await screen.shows(/^46\n:$/m);
    await screen.press('C-z');
    await screen.shows(/Stopped/);
    await expectModesOfBefore();
    await screen.enter('fg');
    await screen.shows(/^46\n:$/m);
    await screen.press('q');
    await expectModesOfBefore();
  });

  test('is that of a pager here, while the command goes on', async () => {
    await screen.enter(
      `dsh -H h2 sh -c 'cat numbers; until [ -e end ]; do sleep 0.1; done' | less`,
    );
    await screen.shows(/^23\n:$/m);
    for (const last of [46, 69, 92, 115, 138]) {
      await screen.press('Space');
      await screen.shows(new RegExp(`^${last}\n:$`, 'm'));
    }
    await screen.press('q');
    writeFileSync(join(directory, 'end'), '');
    await expectModesOfBefore();
  });

  test('is left to a local program that reads single keys, even if it starts late', async () => {
    writeScript(
      'late',
      'read -r started; stty -icanon -echo </dev/tty; echo ready',
      'until [ -e pressed ]; do sleep 0.1; done',
      'key=$(head -c 1 </dev/tty); stty icanon echo </dev/tty; echo "<$key>"',
    );
    await screen.enter(`dsh -H h2 sh -c 'echo; until [ -e over ]; do sleep 0.1; done' | sh late`);
    await screen.shows(/^ready$/m);
    await screen.press('k');
    writeFileSync(join(directory, 'pressed'), '');
    await screen.shows(/^<k>$/m);
    writeFileSync(join(directory, 'over'), '');
    await expectModesOfBefore();
  });

  test.each([
    ['a pipe', 'echo | dsh -H h2 sh ask'],
    ['nothing', 'dsh -H h2 sh ask </dev/null'],
    ['the terminal, and writes to a pipe', 'dsh -H h2 sh ask | cat'],
  ])('gives a password unseen to a command that reads %s', async (_, line) => {
    writeScript(
      'ask',
      'exec 3<>/dev/tty',
      'stty -echo <&3; printf Password: >&3; read -r word <&3; stty echo <&3',
      'echo; echo "$word" | tr a-z A-Z',
    );
    await screen.enter(line);
    await screen.shows(/^Password:$/m);
    await screen.enter('secret');
    expect(await screen.shows(/^SECRET$/m)).not.toContain('secret');
    await expectModesOfBefore();
  });

  test('answers a question, and is shown once', async () => {
    writeScript('ask', 'exec 3<>/dev/tty; printf "Go on? " >&3; read -r word <&3; echo "<$word>"');
    await screen.enter('dsh -H h2 sh ask </dev/null');
    await screen.shows(/^Go on\?/m);
    await screen.enter('yes');
    await screen.shows(/^Go on\? yes\n<yes>\nhere>$/m);
    await expectModesOfBefore();
  });

  test('waits for a command in the background until it is the foreground’s', async () => {
    await screen.enter(`dsh -H h2 sh -c 'echo ready; read x </dev/tty; echo "<$x>"' </dev/null &`);
    await screen.shows(/ready$/m);
    await screen.enter('echo for the "shell"');
    await screen.shows(/^for the shell$/m);
    await screen.enter('fg');
    await screen.enter('for it');
    await screen.shows(/^<for it>$/m);
    await expectModesOfBefore();
  });

  test('keeps for the shell what is typed ahead', async () => {
    const wait = 'echo ready; until [ -e typed ]; do sleep 0.1; done';
    await screen.enter(`dsh -H h2 sh -c '${wait}' </dev/null`);
    await screen.shows(/^ready$/m);
    await screen.enter('echo typed "ahead"');
    await screen.shows(/^echo typed/m);
    writeFileSync(join(directory, 'typed'), '');
    await screen.shows(/^typed ahead$/m);
  });

  test('^C ends the whole pipeline while the command asks', async () => {
    await screen.enter(`sleep 1000 | dsh -H h2 sh -c 'printf "Go on? "; read x </dev/tty'`);
    await screen.shows(/^Go on\?/m);
    await screen.press('C-c');
    await expectModesOfBefore();
  });

  test('is given back when dsh is ended', async () => {
    await screen.enter(`seq 300 | sh -c 'echo $$ >pid; exec dsh -H h2 less'`);
    await screen.shows(/^23\n:$/m);
    process.kill(Number(readFileSync(join(directory, 'pid'), 'latin1')), 'SIGTERM');
    await expectModesOfBefore();
  });

  test('is that of an editor, whose ^Z stops the whole pipeline', async () => {
    await screen.enter('cat numbers | dsh -H h2 vi -u NONE -N -');
    await screen.shows(/^1\n2\n/m);
    await screen.press('d', 'd', 'C-z');
    await screen.shows(/Stopped/);
    await expectModesOfBefore();
    await screen.enter('fg');
    await screen.shows(/^2\n3\n/m);
    await screen.enter(':wq edited');
    await expectModesOfBefore();
    expect(readFileSync(join(directory, 'edited'), 'utf8')).toMatch(/^2\n3\n/);
  });

  test('or not, the terminal gets the bytes that it gets here', async () => {
    writeScript('lines', String.raw`printf 'a\nb\r\n\tc'`);
    for (const [name, command] of Object.entries({ own: 'sh lines', far: 'dsh -H h2 sh lines' })) {
      await screen.enter(`script -qc '${command} </dev/null' /dev/null </dev/null >${name}`);
    }
    await screen.enter('cmp own far && wc -c <own');
    await screen.shows(/^9$/m);
  });
});
