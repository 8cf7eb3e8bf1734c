/**
 * The command line of dshexec. `bin/dshexec` parses it, since dsh-classic may need it on a node
 * that has only a shell. `npm run generate` writes the help into `native/runner/help.generated.h`.
 */
import { type Command, Option } from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../program.ts';

/** Returns the definition of dshexec's options and help. */
export function createDshexec(): Command {
  const dshexec = createProgram('dshexec');
  dshexec
    .usage('<option>\n       dshexec <LOCK> <MASK> <COMMAND> [ARGUMENT...]')
    .description(
      'The remote side of dsh, which starts it over ssh. The second form runs one command for dsh-classic, in the directory of the file LOCK and with umask MASK.',
    )
    .optionsGroup('Services on standard input and output:')
    .option('--serve', "run commands for the caller's agent")
    .option('--files <UID> <GID>', 'mount the filesystem of the caller, who has these IDs locally')
    .addOption(
      new Option('--tunnel <DAEMON>', 'relay gossip to a dshd where UDP is blocked').choices([
        'own',
        'system',
      ]),
    )
    .option(
      '--probe',
      'run the JavaScript program that dshctl sends to check the node, or to start or stop its daemon',
    )
    .addHelpText(
      'after',
      formatExamples(['Check that a login on h2 finds dshexec', 'ssh h2 dshexec --version']),
    );
  return dshexec;
}
