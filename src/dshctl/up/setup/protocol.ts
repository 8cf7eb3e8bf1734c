/** The requests that dshctl sends to the service program (`main.ts`), and their responses. */
import * as v from 'valibot';
import type { Infer } from '../../../core/schema.ts';

export type ServiceRequest = StartRequest | InspectRequest | { readonly op: 'stop' };

export interface StartRequest {
  readonly op: 'start';
  /** The node's name. */
  readonly name: string;
  /** Where dsh is installed on the host. */
  readonly prefix: string;
  /** The contents of the cluster file and the key file. */
  readonly cluster: string;
  readonly key: string;
  /** The first of the three ports of a single-user cluster. */
  readonly port: number;
  /** Whether the program runs as a step of a Slurm job. */
  readonly isSlurmStep: boolean;
}

/** Asks what `stop` would affect, without changing anything. */
export interface InspectRequest {
  readonly op: 'inspect';
  /** The node on which `dshctl down` runs. */
  readonly caller: string;
}

export type ServiceResponse = Infer<typeof responseSchema>;

export const responseSchema = v.object({
  /** For `start`: what was done, in one line. */
  summary: v.exactOptional(v.string()),
  /** For `inspect`: the host's cluster no longer includes the caller, whose cluster file is stale. */
  isSeparate: v.exactOptional(v.boolean()),
  /** For `inspect`: the names of the running detached jobs. */
  jobs: v.exactOptional(v.array(v.string())),
});

/** Starts the line with the JSON response, because a login shell may print other lines. */
export const RESPONSE_PREFIX = 'dsh-response ';
