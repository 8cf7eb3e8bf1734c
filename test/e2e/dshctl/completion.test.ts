/** Tests tab completion for dsh and dshctl in real interactive shells. */
import { readFileSync } from 'node:fs';
import { describe, expect, test as baseTest } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { startLabWithoutSsh } from '../../../tools/lab/loopback.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { openScreen } from '../../../tools/lab/tmux.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

// oxlint-disable-next-line no-empty-pattern -- vitest reads a fixture's dependencies from this pattern.
const labTest = baseTest.extend('lab', { scope: 'file' }, async ({}, { onCleanup }) => {
  const lab = await startLabWithoutSsh({ hosts: ['node-one', 'node-two'] });
  onCleanup(() => lab.close());
  for (const name of ['pretrain', 'final run']) {
    await lab.runFrom('node-one', ['dsh', '--detach', '-H', 'node-one', '--name', name, 'true']);
  }
  return lab;
});

const scripts = `${projectDirectory}/packaging/completion`;

/**
 * For each shell: the command that starts it without user configuration, and the one that loads the
 * completion script.
 */
const shells = {
  bash: [
    'PS1="local> " exec bash --norc --noprofile',
    `. /usr/share/bash-completion/bash_completion; . ${scripts}/bash`,
  ],
  zsh: [
    'PS1="local> " exec zsh -f',
    `fpath=(~ $fpath); ln -s ${scripts}/zsh ~/_dsh; autoload -U compinit; compinit -u -D`,
  ],
  fish: [
    'exec fish --no-config',
    `. ${scripts}/fish; functions -e fish_prompt; function fish_prompt; echo "local> "; end`,
  ],
} as const;

describe('shell completion', { tags: ['tmux', 'bash-completion', 'zsh', 'fish'] }, () => {
  describe.each(['bash', 'zsh', 'fish'] as const)('in %s', (shell) => {
    const test = labTest.extend('screen', async ({ lab }, { onCleanup }) => {
      const home = createTemporaryDirectory();
      const screen = await openScreen(home, {
        ...lab.environment('node-one'),
        HOME: home,
        LANG: 'C.UTF-8',
      });
      onCleanup(() => screen.close());
      const [start, load] = shells[shell];
      await screen.enter(start);
      await screen.enter(`${load}; clear; echo rea''dy`);
      await screen.waitFor(/ready(.*\n)*local>/);
      return screen;
    });

    test.for([
      ['dshctl dra', 'dshctl drain'],
      ['dshctl status --js', 'dshctl status --json'],
      ['dshctl status --sort lo', 'dshctl status --sort load'],
      ['dshctl drain node-o', 'dshctl drain node-one'],
      ['dshctl doctor node-one node-t', 'dshctl doctor node-one node-two'],
      ['dsh mkfi', 'dsh mkfifo'],
      ['dsh -v -H node-o', 'dsh -v -H node-one,?'],
      ['dsh -v -H node-one mkfi', 'dsh -v -H node-one mkfifo'],
      ['dsh dshctl dra', 'dsh dshctl drain'],
      ['dshctl completion z', 'dshctl completion zsh'],
      ['dshctl jobs --node node-t', 'dshctl jobs --node node-two'],
      ['dshctl logs pre', 'dshctl logs pretrain'],
      ['dshctl kill fin', String.raw`dshctl kill final\\ run`],
      ['dsh --detach --after 1,pre', 'dsh --detach --after 1,pretrain,?'],
      ['dsh --no-std', 'dsh --no-stdin'],
      ['dsh --fallback=l', 'dsh --fallback=local'],
      ['dsh --coherence a', 'dsh --coherence auto'],
      ['dsh --detach=node-t', 'dsh --detach=node-two'],
      ['dsh -x node-one,node-t', 'dsh -x node-one,node-two,?'],
      ['dsh --wait=5m --cpus 2 --detach mkfi', 'dsh --wait=5m --cpus 2 --detach mkfifo'],
      ['dsh --mem=1G dshctl status --js', 'dsh --mem=1G dshctl status --json'],
    ] as const)('completes "%s" to "%s"', async ([typed, completed], { screen }) => {
      await screen.press(typed, 'Tab');
      await screen.waitFor(new RegExp(`local> +${completed} *$`, 'm'));
    });

    test('dshctl completion prints the installed script', async () => {
      const { stdout } = await runCommand([`${projectDirectory}/bin/dshctl`, 'completion', shell]);
      expect(stdout).toBe(readFileSync(`${scripts}/${shell}`, 'utf8'));
    });

    test("the script passes the shell's syntax check", async () => {
      const check = await runCommand([shell, '-n', `${scripts}/${shell}`]);
      expect(check).toMatchObject({ status: 0, stdout: '', stderr: '' });
    });
  });
});
