/** Types ^C and ^Z into interactive shells whose remote commands are disconnected. */
import { expect, test } from 'vitest';
import type { OutageLab } from '../../../fixtures/outage-lab.ts';

/** One command for each way in which dsh uses a terminal. Each prints `ready`, and copies its input. */
const commands = {
  canonical: 'dsh -H h2 sh copy',
  raw: 'dsh -H h2 sh -c "stty raw -echo; exec sh copy"',
  none: 'dsh -H h2 -T sh copy',
  pipeline: 'sleep 600 | dsh -H h2 sh copy | cat',
  shell: 'dsh -H h2 env PS1=re""ady bash --norc',
};

/** Defines the tests. */
export default function defineTests(lab: OutageLab): void {
  const type = (name: string, keys: string): Promise<string> =>
    lab.check(`cat >${name}.keys`, { input: keys });

  /** Runs a command in a shell on a pseudoterminal, whose prompt shows the last exit status. */
  async function openTerminal(name: string, command: string): Promise<void> {
    await lab.check(`mkfifo ${name}.keys`);
    // Unlike bash, dash does not repair the terminal's modes after a command.
    void lab.run(`script -qfc "PS1='[\\$?] ' dash -i" ${name}.screen <>${name}.keys`);
    await type(name, `stty -g >${name}.modes; ${command}\n`);
    await lab.waitForFile(`${name}.screen`, 'ready');
  }

  async function expectPrompt(name: string, status: number): Promise<void> {
    await lab.waitForFile(`${name}.screen`, `[${status}] `);
    await type(name, `stty -g | cmp ${name}.modes && echo same""${status}\n`);
    await lab.waitForFile(`${name}.screen`, `same${status}`);
  }

  test('^Z and ^C return the prompt in every terminal mode, and no typed input is lost', async () => {
    await lab.check(`echo 'echo ready; exec cat' >copy`);
    const names = Object.keys(commands);
    for (const [name, command] of Object.entries({ ...commands, resumed: commands.raw })) {
      await openTerminal(name, command);
    }

    await lab.host('h2').cut();
    for (const name of [...names, 'resumed']) {
      await lab.waitForFile(`${name}.screen`, 'reconnecting\r');
      await type(name, '\x1a');
      await expectPrompt(name, 148);
      await type(name, 'fg\n');
      await lab.waitForFile(`${name}.screen`, /fg\r\n.*dsh/);
      // The shell prints the command before it continues dsh.
      await expect.poll(() => lab.check('ps -C dsh -o stat=')).not.toContain('T');
    }
    await type('resumed', 'typed');
    await Promise.all(names.map((name) => type(name, '\x03')));
    for (const name of names) await expectPrompt(name, 130);
    await lab.host('h2').mend();

    await lab.waitForFile('resumed.screen', /restored\r\n[^]*typed/);
    await type('resumed', '\x03!');
    await lab.waitForFile('resumed.screen', 'typed\x03!');
  });
}
