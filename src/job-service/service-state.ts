/** The state that the parts of the job service share. Only `store` outlives the process. */
import type { Writable } from 'node:stream';
import type { Task } from '../core/detached/job.ts';
import type { DaemonLink } from '../clients/daemon/control-client.ts';
import type { ReconnectingLink } from '../clients/daemon/reconnecting-link.ts';
import type { JobStore } from './store.ts';

/** A running job service. */
export interface Service {
  readonly store: JobStore;
  /** The dispatches in progress, by task number. */
  readonly dispatches: Map<number, Dispatch>;
  /** The channels to running batch jobs, by task number. */
  readonly channels: Map<number, Writable>;
  /** The connections to daemons, by `Job.daemonSocket`. */
  readonly daemons: Map<string, DaemonSession>;
  /** The functions to call after each cycle. */
  readonly waiters: Set<() => void>;
  /** Why the latest commit has failed, if it has. */
  commitError?: string | undefined;
  /** Why the latest cycle has started no task, if the disk is the reason. */
  diskProblem?: string | undefined;
  /** The ssh credentials of the latest client that had any. */
  credentials: readonly string[];
  /** The delay before a task's first retry. */
  readonly retryDelayMs: number;
  /** Requests a scheduling cycle. */
  wake(): void;
}

/** A candidate's progress toward its start. */
export interface Dispatch {
  readonly classKey: string;
  readonly sinceMs: number;
  state: 'new' | 'requested' | 'queued' | 'refused' | 'placed' | 'launched';
  /** The pending reason. */
  reason: string;
  grant?: Task['grant'];
  supervisorPid?: number | undefined;
  /** Withdraws the request to dshd, or releases a reservation that the agent has not taken over. */
  release?(): void;
}

/** The connection to a daemon. */
export interface DaemonSession {
  readonly connection: ReconnectingLink;
  /** What the daemon has been told over `link`: the version of each row, by ID. */
  published?: { readonly link: DaemonLink; readonly versions: ReadonlyMap<string, string> };
}

/** Resolves after the first cycle that makes `isDone` true, or once the client has disconnected. */
export function waitForCycle(
  service: Service,
  client: Writable,
  isDone = () => true,
): Promise<void> {
  return new Promise((resolve) => {
    function check(): void {
      if (!client.destroyed && !isDone()) return;
      service.waiters.delete(check);
      resolve();
    }
    service.waiters.add(check);
    service.wake();
  });
}
