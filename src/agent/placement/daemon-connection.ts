/**
 * The agent's connection to dshd, and the reservations made through it. Both survive a restart of
 * the daemon: the agent reconnects and registers its running jobs again.
 */
import { lstatSync } from 'node:fs';
import { constants } from 'node:os';
import type { FinalFrame } from '../../core/wire/frame.ts';
import {
  type DaemonLink,
  daemonSocketPaths,
  type PlaceReply,
  type RunningJob,
} from '../../system/control-client.ts';
import { connectOrStartDaemon } from '../../system/repairs.ts';

/**
 * A connection to the local daemon that reconnects as needed. It may use several _links_ over time;
 * a `DaemonLink` is a single socket connection.
 */
export interface DaemonConnection extends ReconnectingLink {
  /**
   * Tracks a job that dshd has placed, so that the job can be registered again if dshd restarts.
   * Returns a handle for the reservation that dshd has already made.
   */
  trackReservation(link: DaemonLink, job: number, details: JobDetails): Reservation;
}

interface ReconnectingLink {
  /** Sends a request, connecting first if necessary. Never rejects. */
  request<Reply>(send: DaemonRequest<Reply>): Promise<DaemonResponse<Reply>>;
  /**
   * Retries a request until a restarted daemon responds, `isCanceled` returns true, or `attemptsMax`
   * attempts have failed. By default, they take a minute.
   */
  requestAfterRestart(
    send: DaemonRequest<PlaceReply>,
    isCanceled: () => boolean,
    attemptsMax?: number,
  ): Promise<DaemonResponse<PlaceReply>>;
  close(): void;
}

type DaemonRequest<Reply> = (link: DaemonLink) => Promise<Reply>;

/** The daemon's reply and the link that delivered it, or the reason why no reply arrived. */
type DaemonResponse<Reply> =
  | { readonly link: DaemonLink; readonly reply: Reply }
  | { readonly link: undefined; readonly reason: string };

/**
 * The resources reserved for a command on its node. They are freed by whichever of `release` and
 * `reportUnreachable` is called first.
 */
export interface Reservation {
  /**
   * Reports that the command has started. `pid` is the command's process ID, which is given only if
   * a runner started the command.
   */
  reportStarted(pid?: number): void;
  /** Records that the command has exited. If its start is still unreported, `release` reports it. */
  markExited(): void;
  /** Reports that the connection to the command's node was lost or restored, for `dshctl jobs`. */
  reportConnection(isConnected: boolean): void;
  /** Releases the reservation. `outcome` is what `dshctl jobs` shows for the job. */
  release(outcome?: string): void;
  /** Releases the reservation and reports that the node was unreachable. */
  reportUnreachable(): void;
}

/** The reservation of a command that the daemon has not placed. */
export const noReservation: Reservation = {
  reportStarted() {},
  markExited() {},
  reportConnection() {},
  release() {},
  reportUnreachable() {},
};

/** What a restarted daemon must know about a job, apart from its process ID and run time. */
type JobDetails = Omit<RunningJob, 'runMs' | 'pid'>;

interface TrackedJob {
  readonly details: JobDetails;
  readonly placedAtMs: number;
  link: DaemonLink;
  jobId: number;
  pid: number | undefined;
  /** When the current outage began. Undefined while the command is connected. */
  disconnectedAtMs: number | undefined;
}

/** Retry for a minute, which is enough for the daemon to be upgraded or restarted. */
const RECONNECT_INTERVAL_MS = 500;
const RECONNECT_ATTEMPTS = 120;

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
  const reconnectingLink = createReconnectingLink(environment, socketPaths, (link) => {
    for (const tracked of trackedJobs) if (tracked.link === link) void registerAgain(tracked);
  });

  async function registerAgain(tracked: TrackedJob): Promise<void> {
    const { details, placedAtMs } = tracked;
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
    if (isFinished()) tracked.link.reportFinished(tracked.jobId);
    else if (tracked.disconnectedAtMs !== undefined) sendConnectionState(tracked);
  }

  return {
    ...reconnectingLink,
    trackReservation(link, job, details) {
      const tracked: TrackedJob = {
        details,
        placedAtMs: Date.now(),
        link,
        jobId: job,
        pid: undefined,
        disconnectedAtMs: undefined,
      };
      let isStartReported = false;
      let hasExited = false;
      trackedJobs.add(tracked);
      return {
        reportStarted(pid) {
          tracked.pid = pid;
          if (pid === undefined) return tracked.link.reportStarted(tracked.jobId);
          // Defer the report. If the command's exit arrives in the same event loop iteration,
          // `release` then reports both the start and the exit in one message.
          process.nextTick(() => {
            isStartReported = !hasExited && trackedJobs.has(tracked);
            if (isStartReported) tracked.link.reportStarted(tracked.jobId, pid);
          });
        },
        markExited: () => void (hasExited = true),
        reportConnection(isConnected) {
          tracked.disconnectedAtMs = isConnected ? undefined : Date.now();
          sendConnectionState(tracked);
        },
        release(outcome) {
          if (!trackedJobs.delete(tracked)) return;
          tracked.link.reportFinished(
            tracked.jobId,
            outcome,
            isStartReported ? undefined : tracked.pid,
          );
        },
        reportUnreachable() {
          if (trackedJobs.delete(tracked)) tracked.link.reportUnreachable(tracked.jobId);
        },
      };
    },
  };
}

function sendConnectionState({ link, jobId, disconnectedAtMs }: TrackedJob): void {
  link.reportConnection(jobId, disconnectedAtMs && Math.max(0, Date.now() - disconnectedAtMs));
}

/** Maintains one current link to the daemon, and opens a new link after the current one closes. */
function createReconnectingLink(
  environment: NodeJS.ProcessEnv,
  socketPaths: readonly string[],
  onClose: (link: DaemonLink) => void,
): ReconnectingLink {
  const links = new Set<DaemonLink>();
  let connecting: Promise<DaemonLink | undefined> | undefined;
  let preferredSocketInode: number | undefined;
  let isClosed = false;

  function connect(): Promise<DaemonLink | undefined> {
    preferredSocketInode = readInode(socketPaths[0]!);
    const attempt = connectOrStartDaemon(environment, socketPaths).then((link) => {
      const clearAttempt = (): void => {
        if (connecting === attempt) connecting = undefined;
      };
      if (link) links.add(link);
      else clearAttempt();
      link?.onClose(() => {
        links.delete(link);
        clearAttempt();
        onClose(link);
      });
      return link;
    });
    return attempt;
  }

  async function request<Reply>(send: DaemonRequest<Reply>): Promise<DaemonResponse<Reply>> {
    let reason = '';
    // If the preferred socket has changed since the last connection attempt, `dshctl up` has
    // created a new cluster, so connect to that cluster's daemon. The old link stays open, because
    // jobs that were placed through it may still be running.
    if (socketPaths.length > 1 && readInode(socketPaths[0]!) !== preferredSocketInode)
      connecting = undefined;
    // A broken connection may only mean that the daemon was restarted, so try twice.
    for (let attempts = 0; attempts < 2; attempts += 1) {
      connecting ??= connect();
      const attempt = connecting;
      const link = await attempt;
      if (!link)
        return { link: undefined, reason: `dshd is not running at ${socketPaths.join(' or ')}` };
      try {
        return { link, reply: await send(link) };
      } catch (error) {
        reason = (error as Error).message;
        // Retry only if the link has closed. In that case, `connecting` has been reset.
        if (connecting === attempt) break;
      }
    }
    return { link: undefined, reason };
  }

  return {
    request,
    async requestAfterRestart(send, isCanceled, attemptsMax = RECONNECT_ATTEMPTS) {
      let response: DaemonResponse<PlaceReply> = { link: undefined, reason: '' };
      const shouldGiveUp = (): boolean => isClosed || isCanceled();
      for (let tries = 0; !response.link && tries < attemptsMax && !shouldGiveUp(); tries += 1) {
        await new Promise((resolve) => setTimeout(resolve, RECONNECT_INTERVAL_MS));
        if (!shouldGiveUp()) response = await request(send);
      }
      return response;
    },
    close() {
      isClosed = true;
      for (const link of links) link.close();
      void connecting?.then((link) => link?.close());
    },
  };
}

function readInode(path: string): number | undefined {
  try {
    // The socket is often missing, and an exception would slow every command down.
    return lstatSync(path, { throwIfNoEntry: false })?.ino;
  } catch {
    return undefined;
  }
}

/** Returns a command's outcome in one or two words, as dshd displays it. */
export function formatOutcome(frame: FinalFrame): string {
  switch (frame.type) {
    case 'exited':
      return String(frame.status);
    case 'signaled':
      return signalNames.get(frame.signal) ?? `signal ${frame.signal}`;
    case 'failed':
      return 'not started';
    case 'timed-out':
      return 'timed out';
    case 'lost':
      return 'lost';
  }
}

const signalNames = new Map(
  // Some signals have two names, and the usual one is listed first. A Map keeps the last entry for
  // a key, so reverse the list.
  Object.entries(constants.signals)
    .toReversed()
    .map(([name, number]) => [number, name]),
);
