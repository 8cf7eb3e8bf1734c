/** The requests that dshctl sends to the setup program (`main.ts`), and their responses. */
import * as v from 'valibot';
import type { Infer } from '../../../core/schema.ts';

/** Any request to the setup program. */
export type SetupRequest = StartRequest | InspectRequest | StopRequest;

/** A request to write the configuration, and to start or reload dshd. */
export interface StartRequest {
  readonly op: 'start';
  /** The node's name. */
  readonly name: string;
  /** Where dsh is installed on the host. */
  readonly prefix: string;
  /** The contents of the cluster file and the key file. */
  readonly cluster: string;
  readonly key: string;
  /**
   * The first of the three consecutive ports that dshd uses if a user other than root starts it.
   */
  readonly port: number;
  /** Whether the setup program runs as a step of a Slurm job. */
  readonly isSlurmStep: boolean;
}

/** A request to report what `stop` would affect, without changing anything. */
export interface InspectRequest {
  readonly op: 'inspect';
  /** The node on which `dshctl down` runs. */
  readonly requestingNode: string;
}

/** A request to stop dshd and, in a single-user cluster, the cluster's commands. */
export interface StopRequest {
  readonly op: 'stop';
  /** The IDs of the transports that the cluster's nodes have started. */
  readonly transports: readonly string[];
}

/** The response to any request. */
export type SetupResponse = Infer<typeof responseSchema>;

/** Validates a response from the setup program. */
export const responseSchema = v.object({
  /** For `start`: what was done, in one line. */
  summary: v.exactOptional(v.string()),
  /**
   * For `inspect`: true if the host's cluster file no longer lists `requestingNode`. In that case,
   * the requesting node's cluster file is out of date, because it still lists the host.
   */
  isInOtherCluster: v.exactOptional(v.boolean()),
  /** For `inspect`: the IDs of the running detached jobs. */
  jobs: v.exactOptional(v.array(v.string())),
  /** For `inspect`: the IDs of the transports that this host has started. */
  transports: v.exactOptional(v.array(v.string())),
});

/**
 * Marks the line of output that holds the JSON response, because a login shell may print other
 * lines.
 */
export const RESPONSE_PREFIX = 'dsh-response ';
