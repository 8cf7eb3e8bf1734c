/** The client of the daemon's control socket. `core/wire/control.ts` defines the protocol. */
import { connect, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { DAEMON_SOCKET_NAME, SYSTEM_SOCKET } from '../../core/names.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import type { DaemonInfo, Counters, JobReport } from '../../core/wire/control-report.ts';
import {
  ADMIN_SUFFIX,
  CONTROL_REPLY_BYTES_MAX,
  CONTROL_REQUEST_BYTES_MAX,
  type ControlReply,
  decodeControlReply,
} from '../../core/wire/control.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { ControlRequest } from '../../core/wire/control-request.ts';
import { type JobConstraints, LABEL_COMMAND_MAX } from '../../core/wire/constraints.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { createLineWriter } from '../../os/streams/line-writer.ts';
import { getMountNeed, type MountNeed } from './mount-need.ts';
import { findPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';

type PendingReply = Extract<ControlReply, { op: 'pending' }>;
type RefusedReply = Extract<ControlReply, { op: 'refused' }>;
/** The daemon's final response to a placement request. */
export type PlaceReply = Extract<ControlReply, { op: 'placed' }> | RefusedReply;
/** A running job, as described to a daemon that has restarted and no longer knows it. */
export type RunningJob = Omit<Extract<ControlRequest, { op: 'resume' }>, 'op' | 'id'>;
/** The fields of a placement request other than the job's constraints. */
type PlaceContext = Omit<Extract<ControlRequest, { op: 'place' }>, 'op' | 'id' | 'constraints'>;
type ExplainReply = Extract<ControlReply, { op: 'explained' }> | RefusedReply;
type DrainReply = Extract<ControlReply, { op: 'done' }> | RefusedReply;

/**
 * How long to wait for a response. The timeout is short enough to notice soon that a daemon has
 * stopped responding, yet long enough for a daemon on a heavily loaded node.
 */
const RESPONSE_TIMEOUT_SECONDS = 10;
/**
 * The timeout for the first response to a placement request that may be queued (`dsh --wait`). It
 * is longer because the daemon may have hundreds of other requests to handle first.
 */
const QUEUED_FIRST_RESPONSE_TIMEOUT_SECONDS = 300;

/**
 * A connection to the daemon. Closing it releases the jobs that were placed through it.
 *
 * A request that gets no response within RESPONSE_TIMEOUT_SECONDS rejects with a one-line message
 * that names the socket.
 */
export interface DaemonLink {
  /** The path of the socket at which the daemon was found. */
  readonly path: string;
  /**
   * Requests a node for a job. While the job waits in a queue, `onPending` is called with each
   * response that says why the job is still pending.
   */
  place(
    constraints: JobConstraints,
    context?: PlaceContext,
    onPending?: (reply: PendingReply) => void,
  ): Promise<PlaceReply>;
  /** Registers a running job with a restarted daemon. The job then belongs to this connection. */
  resume(job: RunningJob): Promise<PlaceReply>;
  /** Returns every known node, best first for a user who has the given warm nodes. */
  nodes(warmNodes?: readonly string[], need?: MountNeed): Promise<readonly NodeStatus[]>;
  /** Returns an explanation of how the job's node was chosen. */
  explain(job: number): Promise<ExplainReply>;
  /** Returns the daemon's event counters. */
  counters(): Promise<Counters>;
  /** Returns the jobs that were submitted on the daemon's node, in the order of `orderJobs`. */
  jobs(): Promise<readonly JobReport[]>;
  /** Adds or replaces a user's detached jobs in the job list, and removes those with given IDs. */
  publish(user: string, jobs: readonly JobReport[], removed: readonly string[]): void;
  /**
   * Starts or stops draining the daemon's own node. Requires a connection from
   * `connectAdminSocket`.
   */
  setDraining(isDraining: boolean): Promise<DrainReply>;
  /** Returns the daemon's identity and configuration. */
  about(): Promise<DaemonInfo>;
  /** Sends a request that has no response, such as the report that a job has started or finished. */
  notify(message: ControlRequest): void;
  /** Returns whether any request awaits its final response, as that of a pending job does. */
  isWaiting(): boolean;
  /** Registers a listener that is called once, when either side closes the connection. */
  onClose(listener: () => void): void;
  close(): void;
}

/**
 * Returns the candidate paths of the control socket, in order of precedence. The user's own daemon
 * (in a single-user cluster) precedes the system-wide one, and DSH_SOCKET overrides both.
 */
export function daemonSocketPaths(environment: NodeJS.ProcessEnv): string[] {
  if (environment['DSH_SOCKET']) return [environment['DSH_SOCKET']];
  return [`${privatePaths.temporary()}/${DAEMON_SOCKET_NAME}`, SYSTEM_SOCKET];
}

/**
 * Tries `paths` in order and connects to the first trusted socket at which a daemon listens.
 * Returns undefined if there is none.
 *
 * @param environment The caller's environment. If it sets DSH_SOCKET, that socket is trusted.
 */
export async function connectDaemon(
  paths: readonly string[] = daemonSocketPaths(process.env),
  environment: NodeJS.ProcessEnv = process.env,
): Promise<DaemonLink | undefined> {
  for (const path of paths) {
    if (!isTrustedSocket(path, environment)) continue;
    const link = await connectLink(path);
    if (link) return link;
  }
  return undefined;
}

/**
 * Connects to the admin socket, a second socket that also accepts privileged requests such as
 * draining. `path` is the daemon's control socket. Returns undefined if the user has no access to
 * the admin socket.
 */
export function connectAdminSocket(path: string): Promise<DaemonLink | undefined> {
  return connectLink(path, ADMIN_SUFFIX);
}

/**
 * Returns whether the daemon at `path` may be trusted.
 *
 * The daemon decides where ssh sends a command and all its data. So the socket must be the one that
 * DSH_SOCKET names, the system-wide one, or one in a private directory of this user.
 */
export function isTrustedSocket(path: string, environment: NodeJS.ProcessEnv): boolean {
  // Only root can create directories in /run, so the system socket is trusted regardless of its
  // owner.
  if (path === environment['DSH_SOCKET'] || path === SYSTEM_SOCKET) return true;
  return findPrivateDirectory(dirname(path)) !== undefined;
}

function connectLink(path: string, suffix = ''): Promise<DaemonLink | undefined> {
  return new Promise((resolve) => {
    const socket = connect({ path: path + suffix }, () => resolve(createDaemonLink(path, socket)));
    socket.once('error', () => resolve(undefined));
  });
}

function createDaemonLink(path: string, socket: Socket): DaemonLink {
  const { notify, request, isWaiting, onClose, close } = createRpcClient(path, socket);
  return {
    path,
    place: (constraints, context, onPending) =>
      request({ op: 'place', constraints, ...context }, ['placed', 'refused'], onPending),
    resume: (job) => request({ op: 'resume', ...job }, ['placed', 'refused']),
    nodes: async (warmNodes, need = getMountNeed()) =>
      (await request({ op: 'nodes', warmNodes, ...need }, ['nodes'])).nodes,
    about: async () => (await request({ op: 'about' }, ['about'])).about,
    explain: (job) => request({ op: 'explain', job }, ['explained', 'refused']),
    counters: async () => (await request({ op: 'counters' }, ['counters'])).counters,
    jobs: async () => (await request({ op: 'jobs' }, ['jobs'])).jobs,
    publish: (user, jobs, removed) => splitPublication(user, jobs, removed).forEach(notify),
    setDraining: (isDraining) =>
      request({ op: isDraining ? 'drain' : 'undrain' }, ['done', 'refused']),
    notify,
    isWaiting,
    onClose,
    close: () => close('the connection was closed by the client'),
  };
}

/** This many jobs with texts of the maximum length fit in one request. */
const PUBLISHED_JOBS_PER_REQUEST = 12;

/** Splits a publication into requests that stay below the size limit. */
function splitPublication(
  user: string,
  jobs: readonly JobReport[],
  removed: readonly string[],
): ControlRequest[] {
  const truncate = (_: string, value: unknown): unknown =>
    typeof value === 'string' ? value.slice(0, LABEL_COMMAND_MAX) : value;
  const split = <Item>(items: readonly Item[], size = PUBLISHED_JOBS_PER_REQUEST): Item[][] =>
    Array.from({ length: Math.ceil(items.length / size) }, (_, index) =>
      JSON.parse(JSON.stringify(items.slice(index * size, (index + 1) * size), truncate)),
    );
  // With an `id`, an error response does not close the connection.
  const empty = { op: 'publish', id: 0, user, jobs: [], removed: [] } as const;
  return [
    ...split(removed).map((chunk) => ({ ...empty, removed: chunk })),
    ...split(jobs).map((chunk) => ({ ...empty, jobs: chunk })),
  ];
}

type FinalReply = Exclude<ControlReply, { op: 'error' } | PendingReply>;
type RequestWithoutId<Request = ControlRequest> = Request extends { readonly id: number }
  ? Omit<Request, 'id'>
  : never;

/** Matches responses to requests on one socket. */
interface RpcClient extends Pick<DaemonLink, 'notify' | 'isWaiting' | 'onClose'> {
  /** Sends a request. Rejects on a timeout, or if the response is not of an expected type. */
  request<Op extends FinalReply['op']>(
    body: RequestWithoutId,
    expected: readonly Op[],
    onPending?: (reply: PendingReply) => void,
  ): Promise<Extract<FinalReply, { op: Op }>>;
  close(reason: string): void;
}

interface InFlightRequest {
  onResponse(response: FinalReply): void;
  reject(error: Error): void;
  readonly timer: NodeJS.Timeout;
  readonly onPending: ((reply: PendingReply) => void) | undefined;
}

function createRpcClient(path: string, socket: Socket): RpcClient {
  const inFlight = new Map<number, InFlightRequest>();
  const closeListeners: (() => void)[] = [];
  const writer = createLineWriter(socket);
  let lastId = 0;
  let isClosed = false;

  function send(line: string): void {
    if (!isClosed) writer.write(line);
  }

  function close(reason: string): void {
    if (isClosed) return;
    isClosed = true;
    // The last queued message often reports that a job has finished, so it must not be dropped.
    writer.flush();
    socket.destroySoon();
    for (const { timer, reject } of inFlight.values()) {
      clearInterval(timer);
      reject(new Error(`dshd at ${path}: ${reason}`));
    }
    for (const listener of closeListeners) listener();
  }

  readReplies(socket, close, (reply) => {
    const entry = inFlight.get(reply.id);
    clearInterval(entry?.timer);
    // The job is now queued, so the final response may take hours.
    if (reply.op === 'pending') return entry?.onPending?.(reply);
    inFlight.delete(reply.id);
    if (entry) {
      entry.onResponse(reply);
    }
    // The placement arrived after its request timed out, so nothing will use the reservation.
    // Release the reservation.
    else if (reply.op === 'placed') {
      send(JSON.stringify({ op: 'finished', job: reply.job } satisfies ControlRequest));
    }
  });

  return {
    notify: (message) => send(JSON.stringify(message)),
    request: (body, expected, onPending) =>
      new Promise((resolve, reject) => {
        const fail = (reason: string): void => reject(new Error(`dshd at ${path}${reason}`));
        if (isClosed) return fail(': the connection was closed');
        lastId += 1;
        const id = lastId;
        const seconds = onPending
          ? QUEUED_FIRST_RESPONSE_TIMEOUT_SECONDS
          : RESPONSE_TIMEOUT_SECONDS;
        // Count ticks, so that the time during which this node was frozen counts as one second.
        let ticks = 0;
        const timer = setInterval(() => {
          ticks += 1;
          if (ticks < seconds) return;
          clearInterval(timer);
          inFlight.delete(id);
          fail(` did not respond within ${formatDuration(seconds * 1000)}`);
        }, 1000);
        const onResponse = (response: FinalReply): void => {
          if ((expected as readonly string[]).includes(response.op)) resolve(response as never);
          else fail(`: unexpected response ${response.op}; expected ${expected.join(' or ')}`);
        };
        inFlight.set(id, { onResponse, reject, timer, onPending });
        const line = JSON.stringify({ ...body, id });
        if (Buffer.byteLength(line) < CONTROL_REQUEST_BYTES_MAX) send(line);
        // An oversized request would make dshd close the connection, releasing all other jobs.
        else onResponse({ op: 'refused', id, reason: 'the request is too long; name fewer nodes' });
      }),
    close,
    isWaiting: () => inFlight.size > 0,
    onClose: (listener) => closeListeners.push(listener),
  };
}

function readReplies(
  socket: Socket,
  close: (reason: string) => void,
  onReply: (reply: FinalReply | PendingReply) => void,
): void {
  const splitter = createLineSplitter(CONTROL_REPLY_BYTES_MAX);
  socket.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) {
      const reply = decodeControlReply(line);
      if (!reply) {
        close(`invalid response: ${line.slice(0, 60)}`);
      } else if (reply.op !== 'error') {
        onReply(reply);
      }
      // Fail only this request. Closing the connection would release all other jobs.
      else if (reply.id !== undefined) {
        onReply({ op: 'refused', id: reply.id, reason: `dshd: ${reply.reason}` });
      } else {
        close(`request rejected: ${reply.reason}`);
      }
    }
    if (splitter.error !== undefined) close(`received ${splitter.error}`);
  });
  socket.on('error', (error) => close(error.message));
  socket.on('close', () => close('the connection was closed'));
}
