/** The inputs and outputs of a command's state machine, and what all of its transitions share. */
import type { FinalFrame, Frame } from '../wire/frame.ts';
import type {
  LifeCycleOptions,
  AttemptHistory,
  Phase,
  Run,
  StartFailure,
} from './command-state.ts';
import type { Fence, SideEffect } from './fence.ts';
import type { ChosenNode, PlacementResult, RunnerPlacement } from './placement.ts';

/** An input to `stepCommand`. An event that does not apply to the current phase is ignored. */
export type CommandEvent =
  /**
   * Allows the command to be placed, preferably not on the nodes where other commands have failed.
   */
  | Message<'admitted', { unusableNodes: readonly string[] }>
  /** Reports a mistake in the options, in place of `admitted`. The command must run nowhere. */
  | Message<'invalid', { reason: string }>
  /** Leaves the command to the client without a placement, in place of `admitted`. */
  | Message<'kept-local'>
  | Message<'resumed'>
  | Message<'placed', { placement: PlacementResult }>
  | Message<'prepared', Pick<Run, 'forwardsFiles' | 'unobservedDirectory'>>
  | Message<'start-failed', StartFailure>
  | Extract<Frame, { type: 'lock-result' | 'started' | 'signal' }>
  | Message<'disconnected' | 'reconnected' | 'file-failed'>
  /** Reports that an outage has outlasted the command's --timeout. */
  | Message<'timed-out'>
  | Message<'probe-failed', { signal: number }>
  /** Delivers the final frame from the runner, or from a client that ran the command itself. */
  | Message<'ended', { frame: FinalFrame }>
  | Message<'connection-lost' | 'close-failed' | 'rollback-failed', { reason: string }>
  /**
   * Reports that the run's files are closed. `hints` are the file server's notices that matter only
   * if the command has failed.
   */
  | Message<'closed', { hints: readonly string[] }>
  /** Reports that the run is fenced. `fence` is undefined without file forwarding. */
  | Message<'fenced', { fence: Fence | undefined }>
  | Message<'rolled-back'>
  | Message<'client-closed' | 'input-overflowed'>
  | Message<'agent-stopped' | 'agent-failed', { reason: string }>;

/** What the agent must do. Effects are begun in order. Each comment names the resulting events. */
export type CommandEffect =
  | Message<'reply', { frame: Frame }>
  /** Shows a notice at most once per topic and terminal session. */
  | Message<'notify-once', { topic: string; message: string }>
  /**
   * Writes to the log. The message never quotes the runner or the file server, because they may
   * quote an argument.
   */
  | Message<'log', { level: 'error' | 'warn' | 'info'; message: string }>
  /**
   * Asks for a node. `placed`. A `fallback` is a request for the local node even if it is
   * submit-only.
   */
  | Message<'request-node', { excluded: readonly string[]; scope: 'any' | 'local' | 'fallback' }>
  /** Waits for a random time, so that two rejected jobs do not collide again. `resumed`. */
  | Message<'pause'>
  /** Waits until the remaining nodes have a slot in the build throttle. `resumed`. */
  | Message<'requeue', { lostNodes: readonly string[] }>
  /** Shows the notices that come with a placement. */
  | Message<'announce', { placement: ChosenNode }>
  /** Tells the client to run the command, and the daemon that it has started. */
  | Message<'run-in-client', { node: string }>
  /**
   * Prepares the node. `prepared` or `start-failed`. `prepare-again` compares the node's mounts
   * afresh.
   */
  | Message<'prepare' | 'prepare-again', { placement: RunnerPlacement }>
  /** Sends START. `start-failed`, or the events of a run up to `ended` or `connection-lost`. */
  | Message<'launch'>
  /** Checks that the node is reachable. `probe-failed`, unless the node responds in time. */
  | Message<'probe', { signal: number; timeoutMs: number }>
  /** Makes the runner kill the command, without waiting for it. */
  | Message<'kill'>
  /** Fences the run. `fenced`. The timeout limits the wait for a local disk. */
  | Message<'fence', { timeoutMs: number }>
  /** Closes the run's files. `closed` or `close-failed`. */
  | Message<'close-files', { hasSucceeded: boolean }>
  /** Undoes the journal of the last fence. `rolled-back` or `rollback-failed`. */
  | Message<'roll-back'>
  /**
   * Releases the attempt's files and reservation, if it holds any, and kills and fences a command
   * that is still running. The daemon records `outcome`.
   */
  | Message<'release', { outcome?: JobOutcome | undefined }>
  | Message<'release-slot'>;

/** What the daemon learns about an attempt. */
export type JobOutcome = FinalFrame | 'canceled' | 'lost' | 'not started' | 'unreachable';

type Message<Type, Fields = unknown> = Type extends string
  ? Readonly<{ type: Type } & Fields>
  : never;

/**
 * What the agent observes at the time of an event. Stream data never passes through the state
 * machine, which needs only these conclusions.
 */
export interface Observations {
  readonly localNode: string;
  /** Whether the agent has received SIGTERM. */
  readonly isShuttingDown?: boolean;
  /** Why the client's input and signals cannot be replayed to another attempt. */
  readonly replayObstacle?: string | undefined;
  /** Why a recipe command's output cannot be merged with that of a rerun. */
  readonly outputObstacle?: string | undefined;
  /** What a remote recipe command has been refused, although it could have done that locally. */
  readonly refusal?: string | undefined;
  readonly sideEffect?: SideEffect | undefined;
  /** Whether closing the files is waiting for results, or for data that was sent to a socket. */
  readonly isTransferring?: boolean | undefined;
}

/** One step in progress. A handler updates this copy of the history, and returns the next phase. */
export interface Transition {
  readonly options: LifeCycleOptions;
  readonly observed: Observations;
  readonly history: AttemptHistory;
  readonly effects: CommandEffect[];
}

/** Reports the command's outcome to the client. */
export function finish({ effects }: Transition, frame: FinalFrame): Phase {
  effects.push({ type: 'reply', frame });
  return { name: 'finished' };
}

/** Shows a line to the user. Unlike a notice, an error is shown even with -q. */
export function show({ effects }: Transition, type: 'notice' | 'error', message: string): void {
  effects.push({ type: 'reply', frame: { type, message } });
}

/** Appends to `cause` what is known about a process whose ID is `pid`, or 0 if that is unknown. */
export function describeUnknownOutcome(cause: string, pid: number): string {
  if (pid === 0) return `${cause}; the command may have run`;
  return `${cause}; process ${pid} had started, and its outcome is unknown`;
}
