/** The client of the daemon's control socket. `core/wire/control.ts` defines the protocol. */
import { connect, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { DAEMON_SOCKET_NAME, SYSTEM_SOCKET } from '../../core/names.ts';
import type { DaemonInfo, Counters, JobReport } from '../../core/wire/control-report.ts';
import { ADMIN_SUFFIX, type ControlReply } from '../../core/wire/control.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import type { ControlRequest } from '../../core/wire/control-request.ts';
import { shortenText } from '../../core/text/clean-text.ts';
import { type JobConstraints, LABEL_COMMAND_MAX } from '../../core/wire/constraints.ts';
import { getMountNeed, type MountNeed } from './mount-need.ts';
import { findPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';
import { type PendingReply, RpcClient } from './rpc-client.ts';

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
 * A connection to the daemon. Closing it releases the jobs that were placed through it.
 *
 * A request that gets no response in time rejects with a one-line message that names the socket.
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
  const rpc = new RpcClient(path, socket);
  return {
    path,
    place: (constraints, context, onPending) =>
      rpc.request({ op: 'place', constraints, ...context }, ['placed', 'refused'], onPending),
    resume: (job) => rpc.request({ op: 'resume', ...job }, ['placed', 'refused']),
    nodes: async (warmNodes, need = getMountNeed()) =>
      (await rpc.request({ op: 'nodes', warmNodes, ...need }, ['nodes'])).nodes,
    about: async () => (await rpc.request({ op: 'about' }, ['about'])).about,
    explain: (job) => rpc.request({ op: 'explain', job }, ['explained', 'refused']),
    counters: async () => (await rpc.request({ op: 'counters' }, ['counters'])).counters,
    jobs: async () => (await rpc.request({ op: 'jobs' }, ['jobs'])).jobs,
    publish(user, jobs, removed) {
      for (const message of splitPublication(user, jobs, removed)) rpc.notify(message);
    },
    setDraining: (isDraining) =>
      rpc.request({ op: isDraining ? 'drain' : 'undrain' }, ['done', 'refused']),
    notify: (message) => rpc.notify(message),
    isWaiting: () => rpc.isWaiting(),
    onClose: (listener) => rpc.onClose(listener),
    close: () => rpc.close('the connection was closed by the client'),
  };
}

/** The number of jobs in one request. This many fit even with texts of the maximum length. */
const PUBLISHED_JOBS_PER_REQUEST = 12;

/** Splits a publication into requests that stay below the size limit. */
function splitPublication(
  user: string,
  jobs: readonly JobReport[],
  removed: readonly string[],
): ControlRequest[] {
  // With an `id`, an error response does not close the connection.
  const empty = { op: 'publish', id: 0, user, jobs: [], removed: [] } as const;
  return [
    ...toChunks(truncateStrings(removed)).map((chunk) => ({ ...empty, removed: chunk })),
    ...toChunks(truncateStrings(jobs)).map((chunk) => ({ ...empty, jobs: chunk })),
  ];
}

/** Returns a deep copy in which no string is longer than the daemon accepts. */
function truncateStrings<Item>(items: readonly Item[]): Item[] {
  const truncate = (_key: string, value: unknown): unknown =>
    typeof value === 'string' ? shortenText(value, LABEL_COMMAND_MAX) : value;
  return JSON.parse(JSON.stringify(items, truncate));
}

function toChunks<Item>(items: readonly Item[]): Item[][] {
  const chunks: Item[][] = [];
  for (let start = 0; start < items.length; start += PUBLISHED_JOBS_PER_REQUEST) {
    chunks.push(items.slice(start, start + PUBLISHED_JOBS_PER_REQUEST));
  }
  return chunks;
}
