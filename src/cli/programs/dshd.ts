/** Defines the command line of dshd. The short options are compatible with dsh 0.1.3. */
import { isIP } from 'node:net';
import {
  type Command,
  InvalidArgumentError,
  Option,
  type OptionValues,
} from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../program.ts';
import { absolutePath, integer, nonEmpty } from '../option-values.ts';

const port = integer(1, 65_535);

/** Returns the definitions of dshd and of `dshd keygen`. The caller adds the action handlers. */
export function createDshd() {
  const program = createProgram('dshd')
    .usage('[options]\n       dshd keygen [FILE]')
    .description(
      'Measure the load of this node, exchange load reports with the other nodes, and place jobs for dsh. dshctl up starts dshd for you.',
    )
    .enablePositionalOptions()
    .helpCommand(false)
    .addHelpText(
      'after',
      formatExamples(
        ['Create a key, to be copied to all nodes', 'dshd keygen ~/dsh-key'],
        ['Start a daemon in the background', 'dshd -b --file ~/cluster --key ~/dsh-key'],
      ),
    );
  const keygen = program
    .command('keygen')
    .description('generate a cluster key')
    .argument('[FILE]', 'a new file, created with mode 0600 (default: standard output)', nonEmpty)
    .addHelpText(
      'after',
      formatExamples(['Create the key for a system-wide cluster', 'dshd keygen /etc/dsh/key']),
    );
  return {
    dshd: addHiddenOptions(
      addProcessOptions(addNetworkOptions(addPlacementOptions(addClusterOptions(program)))),
    ),
    keygen,
  };
}

function addClusterOptions(dshd: Command) {
  return dshd
    .optionsGroup('Cluster:')
    .option(
      '-f, --file <FILE>',
      `read the list of nodes from FILE (default: /etc/dsh/cluster)

If the default file is missing, the cluster consists of the local node only.`,
      absolutePath,
    )
    .option(
      '--name <NODE>',
      'name of this node in the list of nodes (default: host name)',
      nonEmpty,
    )
    .option(
      '--cluster-name <NAME>',
      `ignore daemons with a different cluster name

Such daemons are ignored even if they use the same key.`,
      nonEmpty,
      'dsh',
    )
    .option(
      '--key <FILE>',
      `read the cluster's keys from FILE (default: /etc/dsh/key)

FILE must belong to the daemon's user and have mode 0600. Without a key, dshd communicates only with nodes on loopback addresses.`,
      absolutePath,
    )
    .addOption(
      new Option(
        '--auth <MODE>',
        'with MODE none, gossip without a cluster key; only for trusted networks',
      )
        .choices(['none'])
        .conflicts('key'),
    );
}

function addPlacementOptions<Options extends OptionValues>(dshd: Command<[], Options>) {
  return dshd
    .optionsGroup('Placement:')
    .option(
      '--policy <NAME|FILE>',
      `choose nodes by current load ("fresh"), by load average ("loadavg"), or with the policy module FILE

\`fresh\` uses the current run queue and reservations, and \`loadavg\` uses the kernel's load average. A policy module is a JavaScript file that exports a cost function. FILE must contain a dot or a slash, to distinguish it from a policy name.`,
      nonEmpty,
      'fresh',
    )
    .option(
      '--max-loops <N>',
      'discard the state of a node that has sent no load report for N gossip intervals of 1.5 s',
      integer(2, 10_000),
      5,
    );
}

function addNetworkOptions<Options extends OptionValues>(dshd: Command<[], Options>) {
  return dshd
    .optionsGroup('Network:')
    .option(
      '--listen <ADDRESS>',
      'listen on ADDRESS (default: loopback for TCP, all addresses for UDP)',
      ipAddress,
    )
    .option('--udp-port <PORT>', 'gossip on this UDP port, the same on all nodes', port, 8181)
    .option('-t, --status-port <PORT>', 'serve the state of all nodes on this TCP port', port, 8181)
    .option(
      '-r, --best-port <PORT>',
      `serve the name of the best node on this TCP port

After each request, the daemon counts one extra job on that node for five seconds, so that consecutive requests spread across the nodes.`,
      port,
      8282,
    )
    .option(
      '--http-port <PORT>',
      'serve the web page, JSON and metrics on this loopback port; 0 disables them',
      integer(0, 65_535),
      8383,
    )
    .option(
      '--socket <FILE>',
      `serve local clients on this Unix socket (default: /run/dsh/dshd.sock)

A second socket, \`FILE.admin\`, is accessible only to root and the daemon's user. A third, \`FILE.ssh\`, receives the packets that ssh tunnels carry on networks that block UDP.`,
      absolutePath,
    );
}

function addProcessOptions<Options extends OptionValues>(dshd: Command<[], Options>) {
  return dshd
    .optionsGroup('Process:')
    .option(
      '-b, --background',
      `run in the background after a successful startup

If startup fails, dshd prints the reason and exits with status 1.`,
    )
    .option('-p, --print-pid', "with -b, print the daemon's process ID")
    .option(
      '--pid-file <FILE>',
      'write the process ID to FILE, and remove it at exit',
      absolutePath,
    )
    .option('--log <FILE>', 'log to FILE instead of standard error', absolutePath)
    .option(
      '--state-dir <DIR>',
      `store the daemon's last start time in DIR (default: /var/lib/dsh)

If the default directory is not writable, dshd uses the directory of its socket.`,
      absolutePath,
    );
}

/**
 * Adds the options that the help omits. dshd.service runs `--probe-mount` outside the daemon's
 * sandbox, and passes the output through `--mount-probe-file`. Tests simulate a node's load with
 * `--path.procfs`. With `--standalone`, dshd has no key, no peers and no TCP ports.
 */
function addHiddenOptions<Options extends OptionValues>(dshd: Command<[], Options>) {
  return dshd
    .addOption(
      new Option('--standalone')
        .implies({ listen: '127.0.0.1', udpPort: 0, httpPort: 0 })
        .hideHelp(),
    )
    .addOption(new Option('--probe-mount').hideHelp())
    .addOption(new Option('--mount-probe-file <FILE>').argParser(absolutePath).hideHelp())
    .addOption(
      new Option('--path.procfs <DIR>').argParser(absolutePath).default('/proc').hideHelp(),
    );
}

function ipAddress(text: string): string {
  if (isIP(text) === 0) throw new InvalidArgumentError('expected an IP address');
  return text;
}
