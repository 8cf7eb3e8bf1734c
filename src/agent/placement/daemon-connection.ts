/**
 * The agent's connection to dshd, and the reservations made through it. Both survive a restart of
 * the daemon: the agent reconnects and registers its running jobs again.
 *
 * A successful recipe command passes its reservation on to the next one, which saves a placement and
 * its packets. Between the two commands, the reservation is a _spare_.
 */
import type { PlacementResult, RunnerPlacement } from '../../core/command/placement.ts';
import type { JobOutcome } from '../../core/command/transition.ts';
import { canReuseNode } from '../../core/placement/build-commands.ts';
import type { BuildProfile } from '../../core/wire/build-profile.ts';
import type { JobLabel } from '../../core/wire/control-request.ts';
import type { FinalFrame } from '../../core/wire/frame.ts';
import {
  type DaemonLink,
  daemonSocketPaths,
  type RunningJob,
} from '../../clients/daemon/control-client.ts';
import {
  createReconnectingLink,
  type ReconnectingLink,
} from '../../clients/daemon/reconnecting-link.ts';
import { signalName } from '../../os/processes/signals.ts';

/** A connection to the local daemon that also tracks the reservations made through it. */
export interface DaemonConnection extends ReconnectingLink {
  /**
   * Tracks a job that dshd has placed, so that the job can be registered again if dshd restarts.
   * Returns a handle for the reservation that dshd has already made.
   */
  trackReservation(
    link: DaemonLink,
    job: number,
    details: JobDetails,
    reuse?: Reuse,
  ): ReservationHandle;
  /**
   * Assigns a suitable spare to a command. If there is none, releases all spares, so that they do
   * not count as load when the daemon places that command.
   */
  takeSpare(label: JobLabel, key?: string, profile?: BuildProfile): ReservedPlacement | undefined;
}

/** A placement, with its reservation if the daemon has made one. */
export type ReservedPlacement = PlacementResult & { readonly reservation?: ReservationHandle };

/** The terms on which a reservation may be passed on. */
interface Reuse {
  /** Commands have the same key if they have the same requirements. */
  readonly key: string;
  readonly placement: RunnerPlacement;
  /** The deadline, on the clock of `performance.now`. */
  readonly untilMs: number;
}

/** The resources reserved for a command on its node. */
export interface ReservationHandle {
  /**
   * Reports that the command has started. `pid` is the command's process ID, which is given only if
   * a runner started the command.
   */
  reportStarted(pid?: number): void;
  /** Records that the command has exited. If its start is still unreported, `release` reports it. */
  markExited(): void;
  /** Reports that the connection to the command's node was lost or restored, for `dshctl jobs`. */
  reportConnection(isConnected: boolean): void;
  /** Releases the reservation. The daemon shows `outcome`, and avoids a node that is unreachable. */
  release(outcome?: JobOutcome): void;
}

/** The reservation of a command that the daemon has not placed. */
export const noReservation: ReservationHandle = {
  reportStarted() {},
  markExited() {},
  reportConnection() {},
  release() {},
};

/** What a restarted daemon must know about a job, apart from its process ID and run time. */
type JobDetails = Omit<RunningJob, 'runMs' | 'pid'>;

interface TrackedJob {
  readonly details: JobDetails;
  readonly placedAtMs: number;
  link: DaemonLink;
  jobId: number;
  pid?: number | undefined;
  /** When the current outage began. Undefined while the command is connected. */
  disconnectedAtMs?: number | undefined;
  reuse: Reuse | undefined;
}

/** The reservations that were made through one connection. */
interface Reservations {
  readonly trackedJobs: Set<TrackedJob>;
  readonly spares: Set<TrackedJob>;
}

/**
 * How long a spare reservation is kept. A build tool that has another command ready starts it
 * within this time.
 */
const SPARE_MS_MAX = 200;

/**
 * Creates a connection that is opened on first use.
 *
 * @param environment The caller's environment, whose DSH_SOCKET may name the socket.
 * @param socketPaths The sockets to try, in order of preference.
 */
export function createDaemonConnection(
  environment: NodeJS.ProcessEnv,
  socketPaths: readonly string[] = daemonSocketPaths(environment),
): DaemonConnection {
  const reservations: Reservations = { trackedJobs: new Set(), spares: new Set() };
  const reconnectingLink = createReconnectingLink(environment, socketPaths, (closedLink) => {
    releaseSpares(reservations);
    for (const tracked of reservations.trackedJobs) {
      if (tracked.link === closedLink) void registerAgain(reservations, tracked, reconnectingLink);
    }
  });

  return {
    ...reconnectingLink,
    trackReservation: (link, jobId, details, reuse) =>
      trackJob(reservations, { link, jobId, details: { ...details, firstJob: jobId }, reuse }),
    takeSpare: (label, key, profile) => takeSpare(reservations, label, key, profile),
  };
}

async function registerAgain(
  { trackedJobs }: Reservations,
  tracked: TrackedJob,
  reconnectingLink: ReconnectingLink,
): Promise<void> {
  const { details, placedAtMs } = tracked;
  tracked.reuse = undefined;
  const isFinished = (): boolean => !trackedJobs.has(tracked);
  const response = await reconnectingLink.requestAfterRestart(
    (link) => link.resume({ ...details, runMs: Date.now() - placedAtMs, pid: tracked.pid }),
    isFinished,
    Infinity,
  );
  if (!response.link || response.reply.op !== 'placed') return;

  tracked.link = response.link;
  tracked.jobId = response.reply.job;
  // The command may have exited before the response arrived.
  if (isFinished()) tracked.link.notify({ op: 'finished', job: tracked.jobId });
  else if (tracked.disconnectedAtMs !== undefined) sendConnectionState(tracked);
}

function trackJob(
  reservations: Reservations,
  placed: Omit<TrackedJob, 'placedAtMs'>,
): ReservationHandle {
  const { trackedJobs } = reservations;
  const tracked: TrackedJob = { ...placed, placedAtMs: Date.now() };
  trackedJobs.add(tracked);

  let isStartReported = false;
  let hasExited = false;
  return {
    reportStarted(pid) {
      tracked.pid = pid;
      if (pid === undefined) {
        tracked.link.notify({ op: 'started', job: tracked.jobId });
        return;
      }
      // Defer the report. If the command's exit arrives in the same event loop iteration,
      // `release` then reports both the start and the exit in one message.
      process.nextTick(() => {
        isStartReported = !hasExited && trackedJobs.has(tracked);
        if (isStartReported) tracked.link.notify({ op: 'started', job: tracked.jobId, pid });
      });
    },
    markExited() {
      hasExited = true;
    },
    reportConnection(isConnected) {
      tracked.disconnectedAtMs = isConnected ? undefined : Date.now();
      sendConnectionState(tracked);
    },
    release(outcome) {
      if (!trackedJobs.has(tracked)) return;
      trackedJobs.delete(tracked);
      finishJob(reservations, tracked, outcome, isStartReported);
    },
  };
}

/** Reports a command's outcome, and keeps its reservation as a spare if that may be passed on. */
function finishJob(
  reservations: Reservations,
  tracked: TrackedJob,
  outcome: JobOutcome | undefined,
  isStartReported: boolean,
): void {
  const { link, jobId: job } = tracked;
  if (outcome === 'unreachable') {
    link.notify({ op: outcome, job });
    return;
  }

  const text = typeof outcome === 'object' ? formatOutcome(outcome) : outcome;
  const pid = isStartReported ? undefined : tracked.pid;
  const keepsReservation = text === '0' && tracked.reuse ? true : undefined;
  link.notify({ op: 'finished', job, outcome: text, pid, keepsReservation });
  if (keepsReservation) {
    reservations.spares.add(tracked);
    setTimeout(() => releaseSpare(reservations, tracked), SPARE_MS_MAX);
  }
}

function takeSpare(
  reservations: Reservations,
  label: JobLabel,
  key: string | undefined,
  profile: BuildProfile | undefined,
): ReservedPlacement | undefined {
  const isSuitable = ({ key: other, untilMs, placement }: Reuse): boolean =>
    other === key && performance.now() < untilMs && canReuseNode(placement, profile!);
  const spare = [...reservations.spares].find((each) => isSuitable(each.reuse!));
  if (!spare) {
    releaseSpares(reservations);
    return undefined;
  }

  reservations.spares.delete(spare);
  const { link, jobId, reuse } = spare;
  link.notify({ op: 'reused', job: jobId, label });
  // The daemon gives this job a number of its own, and does not report it.
  const details = { ...spare.details, label, firstJob: undefined };
  const reservation = trackJob(reservations, { link, jobId, details, reuse });
  return { ...reuse!.placement, nodesToWarm: undefined, reservation };
}

function releaseSpares(reservations: Reservations): void {
  for (const spare of reservations.spares) releaseSpare(reservations, spare);
}

function releaseSpare({ spares }: Reservations, spare: TrackedJob): void {
  if (!spares.has(spare)) return;
  spares.delete(spare);
  spare.link.notify({ op: 'finished', job: spare.jobId });
}

function sendConnectionState({ link, jobId, disconnectedAtMs }: TrackedJob): void {
  const disconnectedMs =
    disconnectedAtMs === undefined ? undefined : Math.max(0, Date.now() - disconnectedAtMs);
  link.notify({ op: 'connection', job: jobId, disconnectedMs });
}

/** Returns a command's outcome in one or two words, as dshd displays it. */
function formatOutcome(frame: FinalFrame): string {
  switch (frame.type) {
    case 'exited':
      return String(frame.status);
    case 'signaled':
      return signalName(frame.signal);
    case 'failed':
      return 'not started';
    case 'timed-out':
      return 'timed out';
    case 'lost':
      return 'lost';
  }
}
