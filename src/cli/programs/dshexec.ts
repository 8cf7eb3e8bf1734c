/**
 * Defines the command line of dshexec, for help and documentation only. `bin/dshexec` does the
 * parsing, because dsh-classic may run it on a node that has only a shell. `npm run generate`
 * writes the help text to `native/runner/help.generated.h`.
 */
import { type Command, Option } from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../program.ts';

/** Returns the definition of dshexec's options and help. */
export function createDshexec(): Command {
  const dshexec = createProgram('dshexec');
  dshexec
    .usage('<option>\n       dshexec <LOCK> <MASK> <COMMAND> [ARGUMENT...]')
    .description(
      'The remote helper that dsh starts over ssh. The second form runs one command for dsh-classic, in the directory of the file LOCK and with umask MASK.',
    )
    .optionsGroup('Modes, which communicate over standard input and output:')
    .option(
      '--transport <ACTION> <ID>',
      'start, resume or stop the connection ID, which outlives this login and carries the next two modes',
    )
    .option('--serve', 'run the commands that dsh sends from another node')
    .option(
      '--files <UID> <GIDS>',
      "mount the files that dsh forwards from another node; UID and the comma-separated GIDS, primary group first, are the user's IDs on that node",
    )
    .addOption(
      new Option(
        '--tunnel <DAEMON>',
        'relay gossip to a dshd when UDP is blocked; DAEMON selects your single-user cluster (own) or the system-wide cluster (system)',
      ).choices(['own', 'system']),
    )
    .option(
      '--probe',
      'run any JavaScript program from standard input; dshctl uses this to check the node, and to start or stop its daemon',
    )
    .addHelpText(
      'after',
      formatExamples(['Check that a login on h2 finds dshexec', 'ssh h2 dshexec --version']),
    );
  return dshexec;
}
