/** Definitions of the commands that set up and check a cluster. */
import type { Command } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { hostTimeoutOption, jsonOption, rshOption } from './options.ts';

export function defineUp(program: Command): void {
  program
    .command('up')
    .summary('create a cluster, or add hosts to it')
    .description(
      'Create a cluster of this machine and the given hosts, or add hosts to it. On each host, ' +
        'install dsh over ssh, write the cluster file and the key, and start dshd. Then run ' +
        'dshctl doctor. It is safe to run again, for example after an error.\n\n' +
        'Hosts need sshd, sh, FUSE and user namespaces, but no other open port. A cluster that ' +
        'root creates serves all users and starts at boot. Any other cluster is private, and ' +
        'lasts until dshctl down or a reboot.\n\n' +
        'Without HOST, the first run creates a single-node cluster. Inside a Slurm job, it uses ' +
        'the allocated nodes until the job ends.',
    )
    .argument('[HOST...]', 'ssh destination, such as newton or ann@newton')
    .option('--name <NAME>', 'node name of this machine (default: its host name)')
    .option('-n, --dry-run', 'inspect the hosts and print what would be done')
    .addOption(jsonOption('{"hosts": [...], "findings": [...]}'))
    .addOption(rshOption())
    .addOption(hostTimeoutOption('2m'))
    .addHelpText(
      'after',
      formatExamples(
        ['Create a cluster of three nodes', 'dshctl up newton ann@kepler'],
        ['Preview what adding a host would change', 'dshctl up --dry-run galileo'],
      ),
    )
    .action(async (hosts, options) => {
      const { up } = await import('../up/command.ts');
      process.exitCode = await up(hosts, options);
    });
}

export function defineDown(program: Command): void {
  program
    .command('down')
    .summary('stop the cluster, or remove nodes from it')
    .description(
      'Stop dshd on all nodes of the cluster that dshctl up created, or remove only the given ' +
        'nodes from it.\n\n' +
        "In a private cluster, this kills your jobs and deletes the cluster's files, except the " +
        "logs of detached jobs. In root's cluster, jobs continue and the files remain, so " +
        'dshctl up can start it again.',
    )
    .argument('[NODE...]', 'node to remove (default: stop all)')
    .option(
      '--force',
      'also kill detached jobs\n\n' +
        'Without this option, `down` refuses to stop a private cluster that has detached jobs, ' +
        'and lists them.',
    )
    .addOption(rshOption())
    .addOption(hostTimeoutOption('30s'))
    .addHelpText(
      'after',
      formatExamples(
        ['Stop the cluster', 'dshctl down'],
        ['Remove one node', 'dshctl down kepler'],
      ),
    )
    .action(async (nodes, options) => {
      const { down } = await import('../up/down.ts');
      process.exitCode = await down(nodes, options);
    });
}

export function defineDoctor(program: Command): void {
  program
    .command('doctor')
    .summary('diagnose problems and suggest fixes')
    .description(
      'Check the nodes over ssh, and suggest a fix for each problem. Nothing is changed, apart ' +
        'from a temporary file in DIR. The exit status is 1 if there are problems.',
    )
    .argument('[NODE...]', 'node to check (default: all)')
    .option(
      '-C, --directory <DIR>',
      'check that all nodes can use DIR (default: .)\n\n' +
        'If the current directory is not writable, the default is your home directory.',
    )
    .addOption(jsonOption('{"nodes": [...], "checks": [...], "findings": [...]}'))
    .addOption(rshOption())
    .addOption(hostTimeoutOption('30s'))
    .addHelpText(
      'after',
      formatExamples(
        ['Check the whole cluster', 'dshctl doctor'],
        ['Check one node and a project directory', 'dshctl doctor -C ~/src/linux kepler'],
      ),
    )
    .action(async (nodes, options) => {
      const { doctor } = await import('../doctor/command.ts');
      process.exitCode = await doctor(nodes, options);
    });
}
