/** Definition of `dshctl shims`. */
import type { Command } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';

export function defineShims(program: Command): void {
  program
    .command('gate')
    .summary('queue the builds of coding agents')
    .description('Queue the builds and tests of coding agents until CPUs are free.')
    .option('--cpus <N>', 'reserve N CPUs per build')
    .option('--mem <SIZE>', 'reserve SIZE of memory per build')
    .option('--anywhere', 'also run builds on other nodes')
    .option('--remove', 'remove the shims')
    .addHelpText('after', formatExamples(['Queue builds', 'dshctl gate']))
    .action(async (options) => {
      const { gate } = await import('../gate/command.ts');
      process.exitCode = await gate(options);
    });
}
