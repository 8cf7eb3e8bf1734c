/** Definitions of `dshctl completion`, and of the hidden command that its scripts call. */
import { Argument, type Command } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';

export function defineCompletion(program: Command): void {
  program
    .command('completion')
    .summary('print a completion script for your shell')
    .description(
      'Print a script that completes the commands, options, nodes and jobs of dshctl and dsh, and ' +
        'the command after dsh. An installation already has these scripts in the directories ' +
        'that the shells search. bash needs the bash-completion package.',
    )
    .addArgument(new Argument('<SHELL>', 'the shell').choices(['bash', 'zsh', 'fish'] as const))
    .addHelpText(
      'after',
      formatExamples(
        ['Enable completion in this bash', 'source <(dshctl completion bash)'],
        ['Enable completion in this zsh, after compinit', 'source <(dshctl completion zsh)'],
        ['Enable completion in this fish', 'dshctl completion fish | source'],
      ),
    )
    .action(async (shell) => {
      const { printScript } = await import('../completion.ts');
      printScript(shell, program);
    });
  program
    .command('__complete', { hidden: true })
    .addArgument(new Argument('<KIND>').choices(['nodes', 'jobs'] as const))
    .action(async (kind) => {
      const { printCandidates } = await import('../completion.ts');
      await printCandidates(kind);
    });
}
