/* Generated from the TypeScript definitions by `npm run generate`. Do not edit. */
/* clang-format off */
#ifndef DSH_CLIENT_HELP_H
#define DSH_CLIENT_HELP_H

#define DSH_HELP \
	"Usage: dsh [options] <COMMAND> [ARGUMENT...]\n" \
	"\n" \
	"Run COMMAND on the least loaded node of the cluster, as if it ran locally.\n" \
	"Arguments after COMMAND are passed to it. Use dshctl to create and inspect a\n" \
	"cluster.\n" \
	"\n" \
	"Placement:\n" \
	"  -H, --host <NODE,...>       use only these nodes, or any ssh destination\n" \
	"  -x, --exclude <NODE,...>    never use these nodes\n" \
	"      --wait[=DURATION]       queue until the resources are free, but no longer\n" \
	"                              than DURATION\n" \
	"      --fallback <MODE>       what to do if the cluster cannot run the command:\n" \
	"                              run it locally, or fail (choices: \"local\", \"fail\")\n" \
	"  -e, --rsh <SHELL>           connect with SHELL (default: $DSH_RSH, or ssh)\n" \
	"\n" \
	"Resources:\n" \
	"      --cpus <N>              queue for N CPUs, such as 4 or 0.5 (default for a\n" \
	"                              queued job: 1)\n" \
	"      --mem <SIZE>            queue for SIZE of free memory, such as 512M or\n" \
	"                              1.5G\n" \
	"      --mem-limit <SIZE>      queue for SIZE of memory, and kill the command if\n" \
	"                              it uses more\n" \
	"      --gpus <N>              queue for N whole GPUs on one node\n" \
	"      --min-gpu-mem <SIZE>    queue for whole GPUs that have at least SIZE of\n" \
	"                              memory\n" \
	"      --gpu-mem <SIZE>        queue for SIZE of GPU memory, sharing the GPU with\n" \
	"                              other jobs\n" \
	"\n" \
	"Execution:\n" \
	"      --sh <SCRIPT>           run SCRIPT with /bin/sh; arguments become $1, $2\n" \
	"                              and so on\n" \
	"      --timeout <DURATION>    kill the command after DURATION, such as 30, 1.5,\n" \
	"                              2m or 1h\n" \
	"      --lease <DURATION>      let the command survive an outage of up to\n" \
	"                              DURATION (default: $DSH_LEASE, or 24h; 7d if\n" \
	"                              detached)\n" \
	"      --retry <N>             retry up to N times if the command is lost\n" \
	"\n" \
	"Detached jobs:\n" \
	"      --detach[=NODE]         run in the background and print the job ID; with\n" \
	"                              NODE, hand a snapshot of the project over to that\n" \
	"                              node\n" \
	"      --include <PATH>        with NODE or --sync, copy a path or pattern\n" \
	"                              although git ignores it; may be repeated, and the\n" \
	"                              project remembers it\n" \
	"      --name <NAME>           name the job; dshctl and --after accept NAME in\n" \
	"                              place of its ID\n" \
	"      --array <INDICES>       run one task for each of INDICES, such as 1-100 or\n" \
	"                              0-90:10,95; with %N appended, at most N at a time\n" \
	"      --after <JOB,...>       start only after these jobs have succeeded\n" \
	"\n" \
	"Input and output:\n" \
	"  -n, --no-stdin              read standard input from /dev/null\n" \
	"  -t, --terminal              always allocate a terminal\n" \
	"  -T, --no-terminal           never allocate a terminal\n" \
	"  -v, --verbose               print the node and its traffic; -vv explains the\n" \
	"                              choice\n" \
	"  -q, --quiet                 print errors, but no notices\n" \
	"\n" \
	"Files and sockets:\n" \
	"      --sync                  copy the project to a remote node, run there, and\n" \
	"                              bring the changes back\n" \
	"      --allow <PATH>          let the remote node read and change a protected\n" \
	"                              PATH\n" \
	"      --localhost <LIST>      allow more local ports and sockets, or use the\n" \
	"                              node's\n" \
	"      --node-dir <DIR>        use the remote node's own DIR, such as /scratch\n" \
	"      --node-system           use the remote node's own programs and libraries\n" \
	"      --no-mount              run on the node's own filesystem, without your\n" \
	"                              files\n" \
	"      --coherence <WHEN>      wait until the local and the remote node see the\n" \
	"                              same versions of files on a network filesystem\n" \
	"                              such as NFS (choices: \"auto\", \"on\", \"off\")\n" \
	"      --coherence-timeout <DURATION>\n" \
	"                              time limit for --coherence (default: 60s)\n" \
	"\n" \
	"Options:\n" \
	"  -h, --help                  print this help; -h prints only the common options\n" \
	"      --version               print the version\n" \
	"\n" \
	"Exit status:\n" \
	"  The status of COMMAND, or one of these: 122 (files out of date),\n" \
	"  123 (command lost), 124 (timeout), 125 (not started),\n" \
	"  126 (not executable), 127 (not found).\n" \
	"\n" \
	"Three ways to give a command its files:\n" \
	"  By default, the node mounts your live files, and runs your software:\n" \
	"    dsh python train.py\n" \
	"\n" \
	"  If the host cannot mount, --sync copies the project there and the changes\n" \
	"  back, and runs the host's software:\n" \
	"    dsh --sync -H pod python train.py\n" \
	"\n" \
	"  To close the laptop, --detach=NODE hands NODE a frozen copy of the project\n" \
	"  and of your conda environment or virtualenv:\n" \
	"    dsh --detach=kepler python train.py    # prints an ID, such as kepler:1\n" \
	"    dshctl fetch kepler:1                  # later, gets the results\n" \
	"\n" \
	"Examples:\n" \
	"  # Show which node runs a command\n" \
	"  dsh -v hostname\n" \
	"\n" \
	"  # Run on any ssh host, with your files\n" \
	"  dsh -H h2 make -j8\n" \
	"\n" \
	"  # Queue for a GPU in the background\n" \
	"  dsh --detach --gpus 1 python train.py\n"

#define SHORT_HELP \
	"Usage: dsh [options] <COMMAND> [ARGUMENT...]\n" \
	"\n" \
	"Run COMMAND on the least loaded node of the cluster, as if it ran locally.\n" \
	"\n" \
	"Options:\n" \
	"  -H, --host <NODE,...>     use only these nodes, or any ssh destination\n" \
	"      --cpus <N>            queue for N CPUs, such as 4 or 0.5 (default for a\n" \
	"                            queued job: 1)\n" \
	"      --mem <SIZE>          queue for SIZE of free memory, such as 512M or 1.5G\n" \
	"      --gpus <N>            queue for N whole GPUs on one node\n" \
	"      --sh <SCRIPT>         run SCRIPT with /bin/sh; arguments become $1, $2 and\n" \
	"                            so on\n" \
	"      --timeout <DURATION>  kill the command after DURATION, such as 30, 1.5, 2m\n" \
	"                            or 1h\n" \
	"      --detach[=NODE]       run in the background and print the job ID; with\n" \
	"                            NODE, hand a snapshot of the project over to that\n" \
	"                            node\n" \
	"      --name <NAME>         name the job; dshctl and --after accept NAME in\n" \
	"                            place of its ID\n" \
	"      --array <INDICES>     run one task for each of INDICES, such as 1-100 or\n" \
	"                            0-90:10,95; with %N appended, at most N at a time\n" \
	"      --after <JOB,...>     start only after these jobs have succeeded\n" \
	"      --sync                copy the project to a remote node, run there, and\n" \
	"                            bring the changes back\n" \
	"      --include <PATH>      with NODE or --sync, copy a path or pattern although\n" \
	"                            git ignores it; may be repeated, and the project\n" \
	"                            remembers it\n" \
	"  -v, --verbose             print the node and its traffic; -vv explains the\n" \
	"                            choice\n" \
	"\n" \
	"Three ways to give a command its files:\n" \
	"  By default, the node mounts your live files, and runs your software:\n" \
	"    dsh python train.py\n" \
	"\n" \
	"  If the host cannot mount, --sync copies the project there and the changes\n" \
	"  back, and runs the host's software:\n" \
	"    dsh --sync -H pod python train.py\n" \
	"\n" \
	"  To close the laptop, --detach=NODE hands NODE a frozen copy of the project\n" \
	"  and of your conda environment or virtualenv:\n" \
	"    dsh --detach=kepler python train.py    # prints an ID, such as kepler:1\n" \
	"    dshctl fetch kepler:1                  # later, gets the results\n" \
	"\n" \
	"For all options, run dsh --help, or man dsh.\n"

#define BUILD_HELP \
	"Usage: dsh-build [OPTION...] COMMAND [ARGUMENT...]\n" \
	"\n" \
	"Distribute the build of COMMAND across the cluster. COMMAND is make, ninja or\n" \
	"cargo, or a program that runs one of them, such as cmake --build.\n" \
	"A large -j, such as -j100, is safe: recipes queue until a CPU is free.\n" \
	"\n" \
	"dsh options:\n" \
	"  --dsh-exclude=NODES         Do not use these nodes (comma-separated).\n" \
	"  --dsh-trace=FILE            Write a Chrome trace of the build, for Perfetto.\n" \
	"\n" \
	"A recipe with DSH_LOCAL=1 in its command or environment runs locally.\n" \
	"See dsh-make(1).\n"

#define MAKE_HELP \
	"\n" \
	"dsh-make runs make, and distributes its recipes across the cluster.\n" \
	"A large -j, such as -j100, is safe: recipes queue until a CPU is free.\n" \
	"\n" \
	"dsh options:\n" \
	"  --dsh-exclude=NODES         Do not use these nodes (comma-separated).\n" \
	"  --dsh-trace=FILE            Write a Chrome trace of the build, for Perfetto.\n" \
	"\n" \
	"A recipe with DSH_LOCAL=1 in its command or environment runs locally.\n" \
	"See dsh-make(1).\n"

#endif
