/** Defines the commands for projects that are copied with `dsh --sync`. */
import type { Command } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';

/** Adds `dshctl accept` to the program. */
export function defineAccept(program: Command): void {
  program
    .command('accept')
    .summary("continue from a node's results after a conflict")
    .description(
      'After a conflict, dsh --sync leaves the project unchanged, and puts all results in DIR. Install them in the project, and apply the removals of their command. ' +
        "Every local file that they replace or remove moves to the project's trash. This needs no connection to the node, and DIR stays as it is. " +
        'The exit status is 1 if a result is refused, such as a .gitignore that ignores less.',
    )
    .argument(
      '[DIR]',
      "the directory that dsh has named (default: the project's latest unresolved conflict)",
    )
    .addHelpText(
      'after',
      formatExamples(
        ["Take the node's results of the last command", 'dshctl accept'],
        [
          'Take earlier ones, from the directory of conflicts',
          'dshctl accept gpt-2027-01-05-Xk3dQe',
        ],
      ),
    )
    .action(async (directory) => {
      const { accept } = await import('../results/accept.ts');
      process.exitCode = await accept(directory);
    });
}

/** Adds `dshctl uninclude` to the program. */
export function defineUninclude(program: Command): void {
  program
    .command('uninclude')
    .summary("leave a path out of the project's copies")
    .description(
      'Leave each PATH out of what dsh --sync and --detach=NODE copy, in both directions, even if git tracks it or --include has named it. ' +
        'The project remembers that, until --include names the path again. No file is moved or deleted, locally or on a node. ' +
        'Without arguments, list the included paths of all projects.',
    )
    .argument('[PATH...]', "a path, or a pattern such as '*.tmp'")
    .option(
      '--ignored',
      'leave out the undecided ignore rules that now hide files, locally or on a node, with their later matches',
    )
    .addHelpText(
      'after',
      formatExamples(
        ['Leave new checkpoints on the node', 'dshctl uninclude checkpoints'],
        ['Leave out all that dsh has asked about', 'dshctl uninclude --ignored'],
      ),
    )
    .action(async (paths, options) => {
      const { uninclude } = await import('../results/uninclude.ts');
      process.exitCode = uninclude(paths, options);
    });
}
