/** Defines the commands that show and drain nodes. */
import { type Command, Option } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { type SortField, sortFields } from '../nodes/node-order.ts';
import { refuseInDemo } from './demo.ts';
import { durationBetween, jsonOption } from './options.ts';

/** Adds `dshctl status` to the program. */
export function defineStatus(program: Command): void {
  program
    .command('status')
    .summary('show the state, load and memory of each node')
    .description(
      'Show the state, load, free memory, jobs and GPUs of each node. A * marks the local node. ' +
        'Load is the number of runnable processes, averaged over the last second, plus jobs that ' +
        "are about to start. Age is the time since the node's last load report. Cost is the " +
        'placement cost of one more job; the node with the lowest cost gets that job. Lines below ' +
        'the table name the users who hold CPUs or memory for jobs of another cluster, or of a ' +
        'caller that is unreachable.',
    )
    .addOption(sortOption('name'))
    .addOption(
      new Option(
        '--names',
        'print only the ssh destinations of available nodes\n\n' +
          'These are the nodes in the state ok or low-memory. They are printed one per line, ' +
          'as GNU parallel and pdsh expect.',
      ).conflicts('json'),
    )
    .addOption(jsonOption('{"nodes": [...]}'))
    .addHelpText(
      'after',
      formatExamples(
        ['Show the busiest nodes first', 'dshctl status --sort load'],
        ['Write a host list for GNU parallel', 'dshctl status --names >nodes'],
      ),
    )
    .action(async (options) => {
      const { status } = await import('../nodes/status.ts');
      await status(options);
    });
}

/** Adds `dshctl top` to the program. */
export function defineTop(program: Command): void {
  program
    .command('top')
    .summary('monitor nodes and running jobs')
    .description(
      'Monitor the nodes, their GPUs, and the jobs submitted from the local node. The history column ' +
        'shows the recent load per CPU. Use the arrow keys and Enter to select a node, g to see ' +
        'more GPUs, s to sort, / to filter, ? to list all keys, and q to quit.',
    )
    .addOption(
      new Option('-i, --interval <DURATION>', 'time between updates')
        .argParser(durationBetween('0.1s', '1d'))
        .default(1000, '1s'),
    )
    .addOption(sortOption('load'))
    .addHelpText(
      'after',
      formatExamples(['Watch for nodes that run out of memory', 'dshctl top --sort free -i 5s']),
    )
    .action(async (options) => {
      const { top } = await import('../top/command.ts');
      await top(options);
    });
}

/** Adds `dshctl drain` to the program. */
export function defineDrain(program: Command): void {
  program
    .command('drain')
    .hook('preAction', refuseInDemo)
    .summary('stop placing new jobs on a node')
    .description(
      'Stop placing new jobs on a node, unless no other node can take them. Jobs that are ' +
        'already running continue.\n\n' +
        'A drain is normally temporary: it expires after four hours or the time given with ' +
        '--for, or when you log out of the node. Any user of a node may drain it in this way, ' +
        'and the drain applies to all clusters that include the node.\n\n' +
        'Without --for, a drain is indefinite if you are root, or if you own the single-user ' +
        'cluster and specify NODE. An indefinite drain lasts until dshd restarts or you run ' +
        'dshctl resume.',
    )
    .argument('[NODE]', 'node to drain (default: the local node)')
    .option(
      '--for <DURATION>',
      'resume automatically after DURATION (at most 1d)',
      durationBetween('0.001s', '1d'),
    )
    .addHelpText(
      'after',
      formatExamples(
        ['Keep jobs off your workstation during a call', 'dshctl drain --for 45m'],
        ['Prepare a node for maintenance', 'dshctl drain kepler'],
      ),
    )
    .action(async (node, options) => {
      const { drain } = await import('../nodes/drain.ts');
      process.exitCode = await drain(node, options.for);
    });
}

/** Adds `dshctl resume` to the program. */
export function defineResume(program: Command): void {
  program
    .command('resume')
    .hook('preAction', refuseInDemo)
    .summary('place jobs on a drained node again')
    .description(
      'Undo dshctl drain. If another user has also drained the node, it stays drained and the ' +
        'exit status is 1.',
    )
    .argument('[NODE]', 'node to resume (default: the local node)')
    .addHelpText('after', formatExamples(['Return a node to service', 'dshctl resume kepler']))
    .action(async (node) => {
      const { resume } = await import('../nodes/drain.ts');
      process.exitCode = await resume(node);
    });
}

function sortOption(defaultField: SortField) {
  return new Option('--sort <FIELD>', 'sort the nodes by FIELD')
    .choices(sortFields)
    .default(defaultField);
}
