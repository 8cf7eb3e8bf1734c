/**
 * The command line of dsh. The client is written in C, so commander never parses it: `npm run
 * generate` turns this definition into `native/client/options/option-table.generated.h`.
 */
import { type Command, Option } from '@commander-js/extra-typings';
import { createProgram, formatExamples } from '../program.ts';

const EXIT_STATUS = `
Exit status:
  That of COMMAND, or 122 files out of date, 123 connection lost, 124 timeout,
  125 not started, 126 not executable, 127 not found.`;

/** Returns the definition of dsh's options and help. */
export function createDsh(): Command {
  const dsh = createProgram('dsh')
    .usage('[options] <COMMAND> [ARGUMENT...]')
    .description(
      'Run COMMAND on the least busy node of the cluster, as if it ran locally. Options end at COMMAND. Use dshctl to create and inspect a cluster.',
    )
    .addHelpText('after', EXIT_STATUS)
    .addHelpText(
      'after',
      formatExamples(
        ['Show which node runs a command', 'dsh -v hostname'],
        ['Run on a particular node', 'dsh -H h2 make -j8'],
        ['Queue for a GPU in the background', 'dsh --detach --gpus 1 python train.py'],
      ),
    );
  dsh.argument('<COMMAND...>');
  for (const addOptions of [addPlacement, addResources, addExecution, addStreams, addFiles]) {
    addOptions(dsh);
  }
  return dsh;
}

function addPlacement(dsh: Command): void {
  dsh
    .optionsGroup('Placement:')
    .option('-H, --host <NODE,...>', 'use only these nodes')
    .option('-x, --exclude <NODE,...>', 'never use these nodes')
    .option(
      '--wait [DURATION]',
      `queue until the resources are free, for at most DURATION

Without this option, the least busy node starts the command at once. The command that has been pending longest starts first. After three seconds, dsh prints why it is pending, except under make. After DURATION, it gives up with status 125; by default there is no limit. With \`--wait=0\`, the command starts only if the resources are free now.`,
    )
    .addOption(
      new Option(
        '--fallback <MODE>',
        `run locally or fail if the cluster cannot take the command

By default, dsh runs the command locally if there is no daemon or a sandbox forbids sockets, unless \`-H\`, \`--wait\` or a GPU request needs the cluster. It fails if a daemon finds no suitable node.

\`local\` runs the command locally, with a notice, in all of these cases. It cannot be combined with GPUs or \`--detach\`. \`fail\` exits with status 125 in all of them.`,
      ).choices(['local', 'fail']),
    )
    .option(
      '-e, --rsh <SHELL>',
      `connect with SHELL (default: $DSH_RSH, or ssh)

SHELL may have arguments, as in \`ssh -p 2222\`.`,
    );
}

function addResources(dsh: Command): void {
  dsh
    .optionsGroup('Resources:')
    .option(
      '--cpus <N>',
      `reserve N CPUs until the command exits

They count as busy even while the command is idle. Without \`--wait\`, the command starts at once, even if no node has that many free. One queued command that reserves no CPUs may still start beside it. A nested \`dsh --wait\` uses this reservation and starts at once.`,
    )
    .option(
      '--load <N>',
      `expect N busy CPUs at first, but reserve none (default: 1)

The measured load replaces this estimate within seconds. With \`--wait\`, the command queues until N CPUs are idle. It cannot be combined with \`--cpus\`.`,
    )
    .option('--mem <SIZE>', 'reserve SIZE of free memory, such as 512M or 1.5G')
    .option(
      '--mem-limit <SIZE>',
      `reserve SIZE of memory, and kill the command if it uses more

Under systemd, the limit applies to the command and its children together. Elsewhere, it applies to each process.`,
    )
    .option(
      '--gpus <N>',
      `queue for N whole GPUs on one node

N is from 1 to 16. The command sees only these GPUs, through \`CUDA_VISIBLE_DEVICES\` or \`ROCR_VISIBLE_DEVICES\`. For containers, dsh sets \`NVIDIA_VISIBLE_DEVICES\` or \`AMD_VISIBLE_DEVICES\`. No other command gets them until its last process has exited. GPU support has been tested only against a scripted nvidia-smi.`,
    )
    .option(
      '--min-gpu-mem <SIZE>',
      `queue for whole GPUs that have at least SIZE of memory

The command gets one GPU, unless \`--gpus\` asks for more.`,
    )
    .option(
      '--gpu-mem <SIZE>',
      `queue for SIZE of GPU memory, sharing the GPU with other jobs

Nothing stops a program that uses more. It cannot be combined with \`--gpus\` or \`--min-gpu-mem\`.`,
    );
}

function addExecution(dsh: Command): void {
  dsh
    .optionsGroup('Execution:')
    .option('--sh <SCRIPT>', 'run SCRIPT with /bin/sh; arguments become $1, $2 and so on')
    .option(
      '--detach [NODE]',
      `run in the background and print the job ID

The job has no input and no terminal, and survives your logout. \`dshctl logs\`, \`wait\`, \`kill\` and \`rerun\` take its ID, such as \`newton:d3\`. It is lost if the local node is switched off or goes to sleep. With NODE, that node supervises the job instead. It must share your directory, and the job uses its programs.`,
    )
    .option(
      '--timeout <DURATION>',
      `kill the command after DURATION, such as 30, 1.5, 2m or 1h

The command gets SIGTERM, and SIGKILL two seconds later. 0 means no limit.`,
    )
    .option(
      '--retry <N>',
      `retry up to N times if the connection is lost

dsh retries on another node, and only if the command has printed no output, read no input and received no signal. A detached job is retried in any case, on any node.`,
    );
}

function addStreams(dsh: Command): void {
  dsh
    .optionsGroup('Input and output:')
    .option(
      '-n, --no-stdin',
      `read standard input from /dev/null

Use this in loops that read a list, as with \`ssh -n\`.`,
    )
    .option('-t, --terminal', 'always allocate a terminal')
    .option('-T, --no-terminal', 'never allocate a terminal')
    .option(
      '--until-eof',
      `exit only when all processes have closed the output

This is what ssh does. By default, dsh exits when the command exits, even if it has left processes in the background.`,
    )
    .option('-v, --verbose', 'print the chosen node; -vv also prints why')
    .option('-q, --quiet', 'print errors, but no notices');
}

function addFiles(dsh: Command): void {
  dsh
    .optionsGroup('Files:')
    .option(
      '--node-dir <DIR>',
      `use the node's own DIR, such as /scratch

Without this option, the command sees your DIR. It may be repeated, and adds to \`DSH_NODE_DIRS\`.`,
    )
    .option(
      '--node-system',
      `use the node's own programs and libraries

This covers \`/usr\`, \`/etc\`, \`/opt\` and similar directories. Use it for nodes with identical systems, and for programs that only the node has.`,
    )
    .addOption(
      new Option(
        '--coherence <WHEN>',
        `wait until shared files match on both nodes

dsh waits before and after the command. The default, \`auto\`, waits only on network filesystems.`,
      ).choices(['auto', 'on', 'off']),
    )
    .option(
      '--coherence-timeout <DURATION>',
      `limit that wait (default: 60)

The limit applies before the command and again after it. 0 means no limit.`,
    );
}
