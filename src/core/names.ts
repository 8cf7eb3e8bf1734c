/**
 * The names by which dsh's programs find each other. `npm run generate` defines every export as a
 * macro for C.
 */

/** Precedes the names of the environment variables that are hidden from dsh's own Node.js. */
export const HIDDEN_VARIABLE_PREFIX = 'DSH_HIDDEN_';
/**
 * The LD_PRELOAD entry that gives dsh's own Node.js the libatomic beside it, on a host that has none.
 * The dynamic loader expands `$ORIGIN`.
 */
export const LIBATOMIC_PRELOAD = '$ORIGIN/libatomic.so.1';
/** The file name of a daemon's control socket. */
export const DAEMON_SOCKET_NAME = 'dshd.sock';
/** The control socket of the system-wide daemon. */
export const SYSTEM_SOCKET = `/run/dsh/${DAEMON_SOCKET_NAME}`;
/** The administrator's list of node-local directories. */
export const NODE_DIRECTORIES_FILE = '/etc/dsh/directories';
/** Where a remote command finds its node's own root directory. */
export const NODE_ROOT = '/.dsh/node';
/** Where a remote command finds a link to each file of its node's GPU driver. */
export const DRIVER_LINK_DIRECTORY = '/.dsh/gpu';
/** Starts the abstract socket name that advertises a GPU lock. */
export const GPU_LOCK_PREFIX = 'dsh-gpu/';
/** Starts the abstract socket name that advertises a resource lock. */
export const RESOURCE_LOCK_PREFIX = 'dsh-job/';
/** Starts the abstract name of a transport's control socket. */
export const TRANSPORT_SOCKET_PREFIX = 'dsh-transport/';
/** The job service's process name. */
export const JOB_SERVICE_NAME = 'dsh-job-service';
/** The argv[0] that makes the client's command a warm-up, which gets the mounts of recipe commands. */
export const WARM_UP_NAME = 'dsh-warm-up';
/** The agent's process name. */
export const AGENT_NAME = 'dsh-agent';
/** The process name of the shell that cleans up after a batch job. */
export const BATCH_GUARD_NAME = 'dsh-batch-guard';
/** The process name of the programs that run a batch script or a step. */
export const SLURM_PROCESS_NAME = 'dsh-slurm';
/** The process name of the helper in `native/client/process/group-signals.c`. */
export const WITNESS_NAME = 'signal-witness';
/** The process name of a client's own runner. Only that client may stop its command. */
export const LOCAL_RUNNER_NAME = 'dsh-runner';
/** The processes that stopping a command spares, even if it has started them. Newlines enclose each name. */
export const SERVICE_NAMES = `\n${AGENT_NAME}\n${JOB_SERVICE_NAME}\n${BATCH_GUARD_NAME}\n${WITNESS_NAME}\n${LOCAL_RUNNER_NAME}\ndshd\n`;
/** Separates a login shell's output from the transport's first packet. */
export const TRANSPORT_PREAMBLE = '\0dsh-transport-1\n';
/** The `argv[0]` with which the client supervises detached jobs. */
export const JOB_SUPERVISOR_NAME = 'dsh-job';
/** The `argv[0]` with which the client only starts the job service. */
export const SERVICE_STARTER_NAME = 'dsh-start-job-service';
/** The `argv[0]` of the client that `src/job-service/orphans.ts` runs. */
export const ORPHAN_STOPPER_NAME = 'dsh-stop-orphans';
/** The `argv[0]` with which the client runs `native/client/local/terminator.h`. */
export const TERMINATOR_NAME = 'dsh-terminate';
/** The `argv[0]` with which the client exits with the `input_state` of `native/client/streams/peek.h`. */
export const INPUT_PROBE_NAME = 'dsh-probe-input';

/** The variable that names the descriptor for the client's outcome (`wire/job-frames.ts`). */
export const OUTCOME_VARIABLE = 'DSH_OUTCOME_FD';

/** The ID of the one-node cluster with which a host that is no node queues handed-over jobs. */
export const STANDALONE_CLUSTER_ID = 'standalone';

/** The directory below a container's XDG_DATA_HOME that has its job stores. */
export const JOB_STORES_NAME = 'dsh-job-stores';

/**
 * The environment variable that tells a remote dshctl the name of its own node, so that it never
 * forwards a request again.
 */
export const TARGET_NODE_VARIABLE = 'DSH_TARGET_NODE';
