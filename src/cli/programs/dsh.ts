/**
 * Defines the command line of dsh. The client is written in C and does not use commander, so `npm
 * run generate` turns this definition into `native/client/options/option-table.generated.h`.
 */
import { Command, Option } from '@commander-js/extra-typings';
import { helpLayout } from '../help.ts';
import { createProgram, formatExamples } from '../program.ts';

const WAYS_HELP = `
Three ways to give a command its files:
  By default, the node mounts your live files, and runs your software:
    dsh python train.py

  If the host cannot mount, --sync copies the project there and the changes
  back, and runs the host's software:
    dsh --sync -H pod python train.py

  To close the laptop, --detach=NODE hands NODE a frozen copy of the project
  and of your conda environment or virtualenv:
    dsh --detach=kepler python train.py    # prints an ID, such as kepler:1
    dshctl fetch kepler:1                  # later, gets the results`;

const EXIT_STATUS_HELP = `
Exit status:
  The status of COMMAND, or one of these: 122 (files out of date),
  123 (command lost), 124 (timeout), 125 (not started),
  126 (not executable), 127 (not found).`;

const USAGE = '[options] <COMMAND> [ARGUMENT...]';

/** The options that most users need. */
const COMMON_OPTIONS = [
  '--host',
  '--cpus',
  '--mem',
  '--gpus',
  '--sh',
  '--timeout',
  '--detach',
  '--name',
  '--array',
  '--after',
  '--sync',
  '--include',
  '--verbose',
];

/** Returns what `dsh -h` prints: the common options, and where to find the others. */
export function formatShortHelp(): string {
  const full = createDsh();
  const short = new Command('dsh')
    .usage(USAGE)
    .description('Run COMMAND on the least loaded node of the cluster, as if it ran locally.')
    .helpOption(false)
    .configureHelp(helpLayout);
  for (const long of COMMON_OPTIONS) {
    const { flags, description } = full.options.find((option) => option.long === long)!;
    short.option(flags, description);
  }
  return `${short.helpInformation()}${WAYS_HELP}\n\nFor all options, run dsh --help, or man dsh.\n`;
}

/** Returns the definition of dsh's options and help. */
export function createDsh(): Command {
  const dsh = createProgram('dsh')
    .usage(USAGE)
    .helpOption('-h, --help', 'print this help; -h prints only the common options')
    .description(
      'Run COMMAND on the least loaded node of the cluster, as if it ran locally. Arguments after COMMAND are passed to it. Use dshctl to create and inspect a cluster.',
    )
    .addHelpText('after', EXIT_STATUS_HELP)
    .addHelpText('after', WAYS_HELP)
    .addHelpText(
      'after',
      formatExamples(
        ['Show which node runs a command', 'dsh -v hostname'],
        ['Run on any ssh host, with your files', 'dsh -H h2 make -j8'],
        ['Queue for a GPU in the background', 'dsh --detach --gpus 1 python train.py'],
      ),
    );
  dsh.argument('<COMMAND...>');
  addPlacementOptions(dsh);
  addResourceOptions(dsh);
  addExecutionOptions(dsh);
  addDetachOptions(dsh);
  addStreamOptions(dsh);
  addFileOptions(dsh);
  return dsh;
}

function addPlacementOptions(dsh: Command): void {
  dsh
    .optionsGroup('Placement:')
    .option(
      '-H, --host <NODE,...>',
      `use only these nodes, or any ssh destination

A host that is not in the cluster gets your files only after \`dshctl trust\`. Without that, use \`--sync\` or \`--no-mount\`, and the host gets no credentials. dsh installs its programs there on first use. Several such hosts are tried in order. They cannot be combined with nodes, \`--wait\` or a GPU request.`,
    )
    .option(
      '-x, --exclude <NODE,...>',
      'never use these nodes\n\nA name that is neither a node nor a host of `-H` is an error. Unlike in rsync, this option never excludes files.',
    )
    .option(
      '--wait [DURATION]',
      `queue until the resources are free, but no longer than DURATION

A plain command starts immediately on the best node. This option, \`--array\` and every resource request queue it instead, for one CPU unless \`--cpus\` says otherwise. The user who holds the fewest GPUs or CPUs goes next (fair share), and each user's oldest command goes first. After a second, dsh prints the pending reason, except when run by \`make\`.

By default there is no time limit. If DURATION expires, dsh exits with status 125, so \`--wait=0\` fails unless the resources are already free. A request that no node is large enough for fails at once.`,
    )
    .addOption(
      new Option(
        '--fallback <MODE>',
        `what to do if the cluster cannot run the command: run it locally, or fail

The cluster cannot run a command in three cases: no daemon is running, a sandbox forbids sockets, or no node is eligible. Without this option, dsh runs the command locally in the first two cases, and fails in the third. With \`--wait\` or a GPU request, it fails in all three. With \`-H\`, it needs no daemon, and fails if it reaches none of the hosts.

With \`local\`, dsh prints a notice and runs the command locally in all three cases. With \`fail\`, it exits with status 125. \`local\` cannot be combined with a GPU request or \`--detach\`.`,
      ).choices(['local', 'fail']),
    )
    .option(
      '-e, --rsh <SHELL>',
      `connect with SHELL (default: $DSH_RSH, or ssh)

SHELL may include arguments, as in \`ssh -p 2222\`.`,
    );
}

function addResourceOptions(dsh: Command): void {
  dsh
    .optionsGroup('Resources:')
    .option(
      '--cpus <N>',
      `queue for N CPUs, such as 4 or 0.5 (default for a queued job: 1)

The job holds the CPUs until it exits, even while it is idle, but dsh does not stop it from using more. It only sets \`OMP_NUM_THREADS\` to N, rounded up, unless you have set it. Use a fraction or 0 for jobs that mostly wait. A GPU job waits for CPUs only if this option is given. If the command runs queued dsh commands itself, they borrow its CPUs, so they cannot deadlock on them.`,
    )
    .option('--mem <SIZE>', 'queue for SIZE of free memory, such as 512M or 1.5G')
    .option(
      '--mem-limit <SIZE>',
      `queue for SIZE of memory, and kill the command if it uses more

Under systemd, the limit applies to the command and its children combined. Without systemd, it applies to each process separately.`,
    )
    .option(
      '--gpus <N>',
      `queue for N whole GPUs on one node

Without a request, a command sees only the GPUs that no job has reserved and no other user is using.

N is from 1 to 16. The command sees only these GPUs, through \`CUDA_VISIBLE_DEVICES\` or \`ROCR_VISIBLE_DEVICES\`. For containers, dsh sets \`NVIDIA_VISIBLE_DEVICES\` or \`AMD_VISIBLE_DEVICES\`. The GPUs stay reserved until the command's last process has exited. GPU support has been tested only against a simulated nvidia-smi.`,
    )
    .option(
      '--min-gpu-mem <SIZE>',
      `queue for whole GPUs that have at least SIZE of memory

The command gets one GPU, unless \`--gpus\` requests more.`,
    )
    .option(
      '--gpu-mem <SIZE>',
      `queue for SIZE of GPU memory, sharing the GPU with other jobs

dsh does not stop the command from using more than SIZE. This option cannot be combined with \`--gpus\` or \`--min-gpu-mem\`.`,
    );
}

function addExecutionOptions(dsh: Command): void {
  dsh
    .optionsGroup('Execution:')
    .option('--sh <SCRIPT>', 'run SCRIPT with /bin/sh; arguments become $1, $2 and so on')
    .option(
      '--timeout <DURATION>',
      `kill the command after DURATION, such as 30, 1.5, 2m or 1h

Its processes receive SIGTERM, and SIGKILL after a grace period ($DSH_GRACE, or 60s). If the node is unreachable by then, dsh stops waiting for it, unless the job is detached. A DURATION of 0 means no limit.`,
    )
    .option(
      '--lease <DURATION>',
      `let the command survive an outage of up to DURATION (default: $DSH_LEASE, or 24h; 7d if detached)

While the remote node is unreachable, the command keeps running and dsh keeps reconnecting. The command pauses at its next access to a forwarded file, or once 1 MiB of its output is waiting. If the lease expires, the node sends the command SIGTERM and then SIGKILL, and dsh exits with status 123. DURATION is from 1s to 24d.`,
    )
    .option(
      '--retry <N>',
      `retry up to N times if the command is lost

A command is lost when its lease expires or its node reboots. To move on soon after a node fails, also pass a short \`--lease\`. dsh retries on another node, which may be the local one. It does so only if the command has printed no output, read no input and received no signal. A detached job is retried unconditionally, on any node.`,
    );
}

function addDetachOptions(dsh: Command): void {
  dsh
    .optionsGroup('Detached jobs:')
    .option(
      '--detach [NODE]',
      `run in the background and print the job ID; with NODE, hand a snapshot of the project over to that node

The job has no standard input and no terminal, and continues after you log out. If input is redirected to dsh, it stays unread, and the job gets an error if it tries to read it. With \`-n\`, its input is empty. Pass its ID, such as \`41\`, to \`dshctl logs\`, \`wait\`, \`kill\` or \`rerun\`. Without NODE, a running job pauses at its next file access while the local node is suspended, and is lost if that node is shut down; a pending job survives a reboot.

With NODE, dsh copies the project and the active conda environment or virtualenv to NODE, and the job needs nothing more from the local node. It runs on NODE and the other nodes that NODE can reach, with NODE's system software and login environment. NODE may also be any other ssh destination, which then queues and runs the job itself. \`dshctl fetch\` copies the results to \`dsh-results\` in the project. With \`--after\`, the job runs in the snapshot of the job that it waits for.`,
    )
    .option(
      '--include <PATH>',
      `with NODE or --sync, copy a path or pattern although git ignores it; may be repeated, and the project remembers it

Quote a pattern, as in \`'*.pt'\`. PATH stays included in the project's later commands, on every node, until you run \`dshctl uninclude\`. An untrusted host gets it only after you have named it for that host. It must not lead through a symbolic link.`,
    )
    .option(
      '--name <NAME>',
      `name the job; dshctl and --after accept NAME in place of its ID

Job lists show NAME instead of the command.`,
    )
    .option(
      '--array <INDICES>',
      `run one task for each of INDICES, such as 1-100 or 0-90:10,95; with %N appended, at most N at a time

Each task finds its index in \`DSH_ARRAY_INDEX\`, and has an ID such as \`41_4\`. Tasks queue for one CPU each, unless \`--cpus\` says otherwise. A host outside the cluster has no queue, so it requires %N.`,
    )
    .option(
      '--after <JOB,...>',
      `start only after these jobs have succeeded

Each JOB is an ID or a name. If one of them fails or is canceled, this job fails without starting. Slurm's conditions work too, such as \`afterany:41\` and \`afternotok:41\`.`,
    );
}

function addStreamOptions(dsh: Command): void {
  dsh
    .optionsGroup('Input and output:')
    .option(
      '-n, --no-stdin',
      `read standard input from /dev/null

dsh consumes only what the command reads from a pipe, so a loop needs this option only if it would need </dev/null without dsh, or with \`-t\`.`,
    )
    .option('-t, --terminal', 'always allocate a terminal')
    .option('-T, --no-terminal', 'never allocate a terminal')
    .option(
      '-v, --verbose',
      `print the node and its traffic; -vv explains the choice

The last line has the round trips that the command's file operations have waited for on a remote node, and the bytes of its files and streams that were sent and received, before ssh compresses them.`,
    )
    .option('-q, --quiet', 'print errors, but no notices');
}

function addFileOptions(dsh: Command): void {
  dsh
    .optionsGroup('Files and sockets:')
    .option(
      '--sync',
      `copy the project to a remote node, run there, and bring the changes back

Use this option for a node that cannot mount your files, such as a rented container. It needs only git, rsync and the usual GNU tools. What git does not ignore is copied both ways, to a workspace that lasts until \`dshctl clean\` names it. An ignored file needs a decision, with \`--include\` or \`dshctl uninclude\`. Without \`-H\`, commands stay on the node that has the project's build. Commands that run one after another leave those files as local runs would have, and a file that one removes moves to a trash. Paths into the project are rewritten in arguments and variables. Programs, other absolute paths and \`localhost\` are the node's. The environment is that of \`--no-mount\`, without the variables that describe your software, such as \`VIRTUAL_ENV\`.`,
    )
    .option(
      '--allow <PATH>',
      `let the remote node read and change a protected PATH

By default, a remote node cannot read well-known credentials or change your start-up files. That guards against accidents, not against a hostile node. This option lifts the protection for a file, or for a directory and everything in it. It may be repeated, and applies in addition to the paths in \`DSH_ALLOW\`.`,
    )
    .option(
      '--localhost <LIST>',
      `allow more local ports and sockets, or use the node's

By default, \`localhost\` in a remote command is the local node, but the command cannot reach debuggers, Docker, ssh-agent or most other Unix sockets. LIST is a comma-separated list of the ports, port ranges and paths to allow as well. A path must contain a slash, and a directory stands for the sockets below it. A detached job's ports appear on the local node only if LIST names them. The word \`node\` turns forwarding off, so that \`localhost\` is the remote node. The word \`caller\` selects the default, which root does not get otherwise. This option may be repeated, and applies after the list in \`DSH_LOCALHOST\`.`,
    )
    .option(
      '--node-dir <DIR>',
      `use the remote node's own DIR, such as /scratch

By default, the command sees the local node's DIR. If the remote node lacks DIR, and DIR is below the working directory, dsh creates storage for it on that node, which lasts until \`dshctl clean\` names it. Any other missing DIR is refused. This option may be repeated, and applies in addition to the directories in \`DSH_NODE_DIRS\`.`,
    )
    .option(
      '--node-system',
      `use the remote node's own programs and libraries

This applies to \`/usr\`, \`/etc\`, \`/opt\` and similar directories, and in a handed-over job to every program in your \`PATH\` that is neither copied nor shared. Use it when the nodes have identical software, or to run a program that is installed only on the remote node.`,
    )
    .option(
      '--no-mount',
      `run on the node's own filesystem, without your files

A working directory in your home directory becomes the same relative path in the home directory on the node; any other keeps its path. The command does not start on a node that lacks the directory.

The command starts from the environment of an interactive login on the node, which dsh reads for each command. Your own variables override it, except \`HOME\`, \`USER\`, \`LOGNAME\`, \`SHELL\`, \`PATH\`, \`LD_LIBRARY_PATH\`, \`TMPDIR\` and the four XDG home directories.`,
    )
    .addOption(
      new Option(
        '--coherence <WHEN>',
        `wait until the local and the remote node see the same versions of files on a network filesystem such as NFS

This wait, called the coherence barrier, happens before and after the command. The default, \`auto\`, enables the barrier only on network filesystems.`,
      ).choices(['auto', 'on', 'off']),
    )
    .option(
      '--coherence-timeout <DURATION>',
      `time limit for --coherence (default: 60s)

The limit applies separately before and after the command. A DURATION of 0 means no limit.`,
    );
}
