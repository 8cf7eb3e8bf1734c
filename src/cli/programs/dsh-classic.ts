/** Defines the command line of dsh-classic. */
import { exitStatuses } from '../../core/outcome.ts';
import { createProgram, formatExamples } from '../program.ts';

/** Returns the definition of dsh-classic's options and help. The caller adds the action handler. */
export function createDshClassic() {
  return createProgram('dsh-classic', exitStatuses.notStarted)
    .usage('[options] [COMMAND [ARGUMENT...]]')
    .description(
      'Run COMMAND on the least loaded node over rsh or ssh, as dsh did in 1998. Without COMMAND, print the name of that node.',
    )
    .argument('[COMMAND...]')
    .passThroughOptions()
    .option(
      '-d, --daemon <HOST[:PORT]>',
      `query the dshd on HOST instead of the local one

That daemon must have been started with \`--listen\`. The default port is 8282, or 8181 with \`-r\`.`,
    )
    .option(
      '-r, --rank <COMMAND>',
      `let the shell command COMMAND choose the node

COMMAND reads one line per node on standard input, and prints the name of the node to use. The columns of each line are name, state (\`ok\` if the node accepts jobs), load, CPUs, load average, free and total memory in MiB, load weight, memory weight, jobs, age of the load report in seconds, cost and ssh destination.`,
    )
    .option(
      '-e, --rsh <SHELL>',
      `connect with SHELL (default: $DSH_RSH, or ssh)

SHELL may include arguments, as in \`ssh -p 2222\`, and may be \`rsh\`.`,
    )
    .option('-v, --verbose', 'print the chosen node to standard error')
    .addHelpText(
      'after',
      formatExamples(
        ['Run a command in a shared directory', 'dsh-classic make'],
        ['Log in to the least loaded node', 'ssh $(dsh-classic)'],
      ),
    );
}
