/** Defines `dshctl completion`, and the hidden commands that its scripts and dsh call. */
import { Argument, type Command } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { print, printLines } from '../../cli/output.ts';

/** Adds `dshctl completion` and the hidden commands to the program. */
export function defineCompletion(program: Command): void {
  program
    .command('completion')
    .summary('print a completion script for your shell')
    .description(
      'Print a shell completion script for dsh and dshctl. It completes subcommands, options, ' +
        'node names, job IDs and names, and the command that dsh is to run. Installing dsh already puts ' +
        'these scripts where the shells find them. bash needs the bash-completion package.',
    )
    .addArgument(new Argument('<SHELL>', 'the shell').choices(['bash', 'zsh', 'fish'] as const))
    .addHelpText(
      'after',
      formatExamples(
        ['Enable completion in the current bash session', 'source <(dshctl completion bash)'],
        [
          'Enable completion in the current zsh session, after compinit',
          'source <(dshctl completion zsh)',
        ],
        ['Enable completion in the current fish session', 'dshctl completion fish | source'],
      ),
    )
    .action(async (shell) => {
      const { formatCompletion } = await import('../../cli/completion/script.ts');
      print(formatCompletion(shell, program));
    });
  defineHiddenCommands(program);
}

function defineHiddenCommands(program: Command): void {
  program
    .command('__complete', { hidden: true })
    .addArgument(new Argument('<KIND>').choices(['nodes', 'jobs'] as const))
    .action(async (kind) => {
      const { listCandidates } = await import('../completion.ts');
      printLines(await listCandidates(kind));
    });

  const mistakes = ['unknown-option', 'separated-value', 'not-found', 'unknown-node'] as const;
  program
    .command('__hint', { hidden: true })
    .addArgument(new Argument('<MISTAKE>').choices(mistakes))
    .argument('<ARGUMENT...>')
    .action(async (mistake, args) => {
      const { findHint } = await import('../hints.ts');
      print(await findHint(mistake, args, program));
    });
}
