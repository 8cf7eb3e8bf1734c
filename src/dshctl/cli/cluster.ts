/** Defines the commands that set up and check a cluster. */
import type { Command } from '@commander-js/extra-typings';
import { integer } from '../../cli/option-values.ts';
import { formatExamples } from '../../cli/program.ts';
import { refuseInDemo } from './demo.ts';
import { hostTimeoutOption, jsonOption, rshOption } from './options.ts';

/** Adds `dshctl up` to the program. */
export function defineUp(program: Command): void {
  program
    .command('up')
    .hook('preAction', refuseInDemo)
    .summary('create a cluster, or add hosts to it')
    .description(
      'Create a cluster of the local host and the given hosts, or add hosts to it. On each host, ' +
        'this command installs dsh over ssh, writes the cluster file and the cluster key, and ' +
        'starts dshd. It finishes with the checks of dshctl doctor, and leaves connections to ' +
        'up to 32 nodes open for your first build. You can safely repeat ' +
        'dshctl up, for example after an error.\n\n' +
        'Nodes are trusted: they get your files, localhost and all your variables. For a rented ' +
        'host, use dsh --sync or dsh --detach=HOST instead, which need no cluster.\n\n' +
        'Hosts need sshd, sh, FUSE and user namespaces, but no open port other than ssh. If you ' +
        'are root, you get a system-wide cluster, which serves all users and starts at boot. ' +
        'Other users get a single-user cluster, whose daemons dsh restarts after a reboot.\n\n' +
        'Without HOST, the first run creates a single-node cluster. Inside a Slurm job, it ' +
        'creates a cluster of the allocated nodes, which lasts until the Slurm job finishes.',
    )
    .argument('[HOST...]', 'ssh destination, such as newton or ann@newton')
    .option('--name <NAME>', 'name of the local node (default: its host name)')
    .option(
      '--submit-only',
      'let the local node submit commands, but take none\n\nThis sets `cpus=0` in the cluster file. Remove that setting and run `dshctl up` to undo it.',
    )
    .option(
      '--port <PORT>',
      'use PORT and the next two ports (default: derived from the key)\n\nThis applies only to a single-user cluster, which remembers the choice.',
      integer(1024, 65_533),
    )
    .option('-n, --dry-run', 'inspect the hosts and print what would be done')
    .addOption(jsonOption('{"hosts": [...], "findings": [...], "webPage": "..."}'))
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

/** Adds `dshctl down` to the program. */
export function defineDown(program: Command): void {
  program
    .command('down')
    .hook('preAction', refuseInDemo)
    .summary('stop the cluster, or remove nodes from it')
    .description(
      'Stop dshd on all nodes of the cluster that dshctl up created, or remove only the given ' +
        'nodes from it.\n\n' +
        'In a single-user cluster, this kills your foreground jobs and, with --force, your ' +
        "detached jobs. It also deletes the cluster's files, except the logs of detached jobs " +
        'and a cluster file that you have edited. ' +
        'In a system-wide cluster, jobs continue and the files remain, so dshctl up can start ' +
        'the cluster again.',
    )
    .argument('[NODE...]', 'node to remove (default: stop the whole cluster)')
    .option(
      '--force',
      'also kill detached jobs\n\n' +
        'If detached jobs are running in a single-user cluster and you omit this option, `down` ' +
        'lists those jobs and refuses to stop the cluster.',
    )
    .addOption(rshOption())
    .addOption(hostTimeoutOption('2m'))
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

/** Adds `dshctl trust` to the program. */
export function defineTrust(program: Command): void {
  program
    .command('trust')
    .hook('preAction', refuseInDemo)
    .summary('give other hosts your files and credentials')
    .description(
      'Trust each HOST as you trust the nodes of your cluster: dsh -H HOST then forwards your ' +
        'files and localhost, and sends all your variables. Do this only for your own machines. ' +
        'Without HOST, list the trusted hosts.\n\n' +
        'Trust belongs to the user, host name, port and proxy that ssh -G reports, so it does not ' +
        'follow an alias to another machine. With a remote shell other than ssh, it belongs to ' +
        'that command line and HOST. This command does not log in.',
    )
    .argument('[HOST...]', 'ssh destination, such as newton or ann@newton')
    .option(
      '--remove',
      "revoke the trust, and close the host's connections\n\nThis ends the commands that run there, except handed-over jobs.",
    )
    .addOption(rshOption())
    .addHelpText(
      'after',
      formatExamples(
        ['Trust your own server', 'dshctl trust kepler'],
        ['Stop trusting it', 'dshctl trust --remove kepler'],
      ),
    )
    .action(async (hosts, options) => {
      const { trust } = await import('../up/trust.ts');
      process.exitCode = await trust(hosts, options);
    });
}

/** Adds `dshctl uninstall` to the program. */
export function defineUninstall(program: Command): void {
  program
    .command('uninstall')
    .hook('preAction', refuseInDemo)
    .summary('remove dsh from all hosts')
    .description(
      'Stop the cluster, and remove everything that dsh has set up: on its nodes, on the hosts ' +
        'that dsh -H or dsh --detach=HOST has used, and locally. That includes the cluster file, the key, the list of trusted hosts, caches, the environments of handed-over jobs, the ' +
        'local logs of detached jobs, and the programs. Your foreground jobs are killed. The job logs of ' +
        'other hosts, results that you have not fetched, workspaces and the storage of --node-dir stay where they are, even with --force.\n\n' +
        'Hosts that cannot be reached are listed, and the exit status is 1. The local programs ' +
        'then stay, so that you can repeat the command.',
    )
    .option('--force', 'also kill detached jobs, and give up on unreachable hosts')
    .addOption(rshOption())
    .addOption(hostTimeoutOption('2m'))
    .addHelpText('after', formatExamples(['Remove dsh everywhere', 'dshctl uninstall']))
    .action(async (options) => {
      const { uninstall } = await import('../up/uninstall.ts');
      process.exitCode = await uninstall(options);
    });
}

/** Adds the hidden command with which dsh restarts daemons. Its arguments are those of `repair`, in JSON. */
export function defineRepair(program: Command): void {
  program
    .command('__repair', { hidden: true })
    .argument('<SHELL>')
    .argument('<NODES>')
    .action(async (shell, nodes) => {
      const { repair } = await import('../up/repair.ts');
      await repair(JSON.parse(shell) as string[], JSON.parse(nodes) as Record<string, string>);
    });
}

/** Adds `dshctl doctor` to the program. */
export function defineDoctor(program: Command): void {
  program
    .command('doctor')
    .summary('diagnose problems and suggest fixes')
    .description(
      'Check the nodes over ssh, and suggest a fix for each problem. The checks change nothing, ' +
        'apart from creating temporary files in DIR. The exit status is 1 if there are problems.',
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
