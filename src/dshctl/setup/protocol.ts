/** The requests that dshctl sends to the setup program (`main.ts`), and their responses. */
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';
import type { ClusterConfig } from './cluster-config.ts';

/** Any request to the setup program. */
export type SetupRequest = StartRequest | RestartRequest | InspectRequest | StopRequest;

/** A request to write the configuration, and to start or reload dshd. */
export interface StartRequest {
  readonly op: 'start';
  /** The node's name. */
  readonly name: string;
  /** Where dsh is installed on the host. */
  readonly prefix: string;
  readonly cluster: ClusterConfig;
  /** The nodes to delete from the host's cluster file, even if their lines are hand-written. */
  readonly removedNames: readonly string[];
  /** Whether dshctl runs on this host. */
  readonly isLocal: boolean;
  /** Whether the cluster ends with a Slurm job. */
  readonly isInSlurmJob: boolean;
  /** Whether the setup program runs as a step of a Slurm job. */
  readonly isSlurmStep: boolean;
}

/** A request to start a member's daemon with its stored configuration. */
export interface RestartRequest extends Pick<StartRequest, 'name' | 'prefix'> {
  readonly op: 'restart';
  /** Whether the daemon starts in the user's own session, rather than in a login that ends at once. */
  readonly isLocal: boolean;
  readonly clusterId: string;
}

/** A request to report what `stop` would affect, without changing anything. */
export interface InspectRequest {
  readonly op: 'inspect';
  readonly clusterId: string;
  /** The node on which `dshctl down` runs. */
  readonly requestingNode: string;
}

/** A request to stop dshd and, in a single-user cluster, the cluster's commands. */
export interface StopRequest {
  readonly op: 'stop';
  readonly clusterId: string;
  /** The node's name. */
  readonly name: string;
  /** Identifies the cluster's daemon on a node that has no record of the cluster. */
  readonly daemon?: Pick<ClusterConfig, 'isSystem' | 'port'> | undefined;
  /** Whether to keep the cluster file, so that the command can be repeated for nodes that failed. */
  readonly keepsConfig?: boolean;
  /** The IDs of the transports that the cluster's nodes have started. */
  readonly transports: readonly string[];
}

/** The response to any request. */
export type SetupResponse = Infer<typeof responseSchema>;

/** Validates a response from the setup program. */
export const responseSchema = v.object({
  /** What `start` or `restart` has done, in one line. */
  summary: v.exactOptional(v.string()),
  /** Whether the daemon only had to reload its configuration, in response to `restart`. */
  isAlreadyRunning: v.exactOptional(v.boolean()),
  /**
   * Whether the host's cluster file no longer lists `requestingNode`, in response to `inspect`. In
   * that case, the requesting node's cluster file is out of date, because it still lists the host.
   */
  isInOtherCluster: v.exactOptional(v.boolean()),
  /** The cluster file, if `stop` has kept it for its hand-written lines. */
  keptFile: v.exactOptional(v.string()),
  /** The IDs of the running detached jobs, in response to `inspect`. */
  jobs: v.exactOptional(v.array(v.string())),
  /** The IDs of the transports that this host has started, in response to `inspect`. */
  transports: v.exactOptional(v.array(v.string())),
});

/**
 * The prefix of the output line that holds the JSON response, because a login shell may print other
 * lines.
 */
export const RESPONSE_PREFIX = 'dsh-response ';

/** The summary if the daemon only had to reload its configuration. */
export const ALREADY_RUNNING = 'dshd is running';
