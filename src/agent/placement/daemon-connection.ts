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

/** A build tool that has another command ready starts it within this time. */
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
  const trackedJobs = new Set<TrackedJob>();
  const spares = new Set<TrackedJob>();
  const reconnectingLink = createReconnectingLink(environment, socketPaths, (link) => {
    spares.forEach(releaseSpare);
    for (const tracked of trackedJobs) if (tracked.link === link) void registerAgain(tracked);
  });

  async function registerAgain(tracked: TrackedJob): Promise<void> {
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

  function releaseSpare(spare: TrackedJob): void {
    if (spares.delete(spare)) spare.link.notify({ op: 'finished', job: spare.jobId });
  }

  const trackReservation: DaemonConnection['trackReservation'] = (link, jobId, details, reuse) => {
    const tracked: TrackedJob = { details, placedAtMs: Date.now(), link, jobId, reuse };
    trackedJobs.add(tracked);
    return createReservation(tracked, trackedJobs, () => {
      spares.add(tracked);
      setTimeout(releaseSpare, SPARE_MS_MAX, tracked);
    });
  };

  return {
    ...reconnectingLink,
    trackReservation,
    takeSpare(label, key, profile) {
      const isSuitable = ({ key: other, untilMs, placement }: Reuse): boolean =>
        other === key && performance.now() < untilMs && canReuseNode(placement, profile!);
      const spare = [...spares].find((each) => isSuitable(each.reuse!));
      if (!spare) {
        spares.forEach(releaseSpare);
        return undefined;
      }
      spares.delete(spare);
      const { link, jobId, details, reuse } = spare;
      link.notify({ op: 'reused', job: jobId, label });
      const reservation = trackReservation(link, jobId, { ...details, label }, reuse);
      return { ...reuse!.placement, nodesToWarm: undefined, reservation };
    },
  };
}

function createReservation(
  tracked: TrackedJob,
  trackedJobs: Set<TrackedJob>,
  onSpare: () => void,
): ReservationHandle {
  let isStartReported = false;
  let hasExited = false;
  return {
    reportStarted(pid) {
      tracked.pid = pid;
      if (pid === undefined) return tracked.link.notify({ op: 'started', job: tracked.jobId });
      // Defer the report. If the command's exit arrives in the same event loop iteration,
      // `release` then reports both the start and the exit in one message.
      process.nextTick(() => {
        isStartReported = !hasExited && trackedJobs.has(tracked);
        if (isStartReported) tracked.link.notify({ op: 'started', job: tracked.jobId, pid });
      });
    },
    markExited: () => void (hasExited = true),
    reportConnection(isConnected) {
      tracked.disconnectedAtMs = isConnected ? undefined : Date.now();
      sendConnectionState(tracked);
    },
    release(outcome) {
      if (!trackedJobs.delete(tracked)) return;
      const { link, jobId: job } = tracked;
      if (outcome === 'unreachable') return link.notify({ op: outcome, job });
      const text = typeof outcome === 'object' ? formatOutcome(outcome) : outcome;
      const pid = isStartReported ? undefined : tracked.pid;
      const keepsReservation = text === '0' && tracked.reuse ? true : undefined;
      link.notify({ op: 'finished', job, outcome: text, pid, keepsReservation });
      if (keepsReservation) onSpare();
    },
  };
}

function sendConnectionState({ link, jobId, disconnectedAtMs }: TrackedJob): void {
  const disconnectedMs = disconnectedAtMs && Math.max(0, Date.now() - disconnectedAtMs);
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
