/** The client's side of the daemon's Unix socket; `core/wire/control.ts` is the protocol. */
import { connect, type Socket } from 'node:net';
import { dirname } from 'node:path';
import { formatDuration } from '../core/text/quantity.ts';
import type { About, Counters, JobReport } from '../core/wire/control-report.ts';
import {
  ADMIN_SUFFIX,
  CONTROL_REPLY_BYTES_MAX,
  CONTROL_REQUEST_BYTES_MAX,
  type ControlReply,
  decodeControlReply,
  type NodeView,
} from '../core/wire/control.ts';
import type { ControlRequest, JobLabel } from '../core/wire/control-request.ts';
import type { Wishes } from '../core/wire/constraints.ts';
import { createLineSplitter } from './line-splitter.ts';
import { openOwnDirectory, ownPaths } from './private-directory.ts';

type WaitingReply = Extract<ControlReply, { op: 'waiting' }>;
type RefusedReply = Extract<ControlReply, { op: 'refused' }>;
export type PlaceReply = Extract<ControlReply, { op: 'placed' }> | RefusedReply;
export type RunningJob = Omit<Extract<ControlRequest, { op: 'resume' }>, 'op' | 'id'>;
type ExplainReply = Extract<ControlReply, { op: 'explained' }> | RefusedReply;
type DrainReply = Extract<ControlReply, { op: 'done' }> | RefusedReply;

/** A daemon that was stopped must be noticed, and one on a machine with much to do must not. */
const ANSWER_SECONDS = 10;
/** A command with --wait may stand behind hundreds of others. */
const WAITING_SECONDS = 300;

/**
 * A connection to the daemon. The jobs that were placed through it end with it. If no answer comes within
 * ANSWER_SECONDS, the call rejects with one line that names the socket.
 */
export interface DaemonLink {
  /** The socket at which the daemon was found. */
  readonly path: string;
  place(
    wishes: Wishes,
    label?: JobLabel,
    onWaiting?: (reply: WaitingReply) => void,
  ): Promise<PlaceReply>;
  /** Tells a new daemon of a job that runs; the job belongs to this connection from now on. */
  resume(job: RunningJob): Promise<PlaceReply>;
  /** Every known node, best first. */
  nodes(): Promise<readonly NodeView[]>;
  /** How the node of a job was chosen. */
  explain(job: number): Promise<ExplainReply>;
  counters(): Promise<Counters>;
  /** The jobs that this daemon placed, newest first. */
  jobs(): Promise<readonly JobReport[]>;
  /** Drains the daemon's own node, or ends that. Only the administrator's socket allows this. */
  setDraining(isDraining: boolean): Promise<DrainReply>;
  /** How the daemon was set up. */
  about(): Promise<About>;
  /** @param pid of the command, on its node. */
  started(job: number, pid?: number): void;
  /**
   * @param outcome in the form that `JobReport` uses.
   * @param pid of a command whose start was not reported.
   */
  ended(job: number, outcome?: string, pid?: number): void;
  /** The job did not start because its node could not be reached. */
  unreachable(job: number): void;
  /** Called once, when either side has closed the connection. */
  onClose(listener: () => void): void;
  close(): void;
}

export const SYSTEM_SOCKET = '/run/dsh/dshd.sock';

/** Where the daemon's socket may be: a cluster of the user's own goes before the one for all. */
export function daemonSocketPath(environment: NodeJS.ProcessEnv): string[] {
  if (environment['DSH_SOCKET']) return [environment['DSH_SOCKET']];
  return [`${ownPaths.temporary()}/dshd.sock`, SYSTEM_SOCKET];
}

/**
 * Connects to the first path where a daemon listens; undefined if there is none.
 * @param environment of the caller, who may have named a socket.
 */
export async function connectDaemon(
  paths: readonly string[] = daemonSocketPath(process.env),
  environment: NodeJS.ProcessEnv = process.env,
): Promise<DaemonLink | undefined> {
  for (const path of paths) {
    if (!isTrustedSocket(path, environment)) continue;
    const socket = await connectSocket(path);
    if (socket) return createDaemonLink(path, socket);
  }
  return undefined;
}

/**
 * Connects to the administrator's socket of the daemon that listens at `path`; undefined if this
 * user has no access to it.
 */
export async function connectAdministrator(path: string): Promise<DaemonLink | undefined> {
  const socket = await connectSocket(`${path}${ADMIN_SUFFIX}`);
  return socket ? createDaemonLink(path, socket) : undefined;
}

/**
 * The daemon decides where ssh sends a command with all its data. So unless the user named the
 * socket, root or the user must have created its directory.
 */
export function isTrustedSocket(path: string, environment: NodeJS.ProcessEnv): boolean {
  // Only root creates directories in /run, so that one is trusted, whichever user owns it.
  if (path === environment['DSH_SOCKET'] || path === SYSTEM_SOCKET) return true;
  try {
    return openOwnDirectory(dirname(path)) !== undefined;
  } catch {
    // The system's daemon may still serve this user.
    return false;
  }
}

function connectSocket(path: string): Promise<Socket | undefined> {
  return new Promise((resolve) => {
    const socket = connect(path);
    socket.once('connect', () => resolve(socket));
    socket.once('error', () => resolve(undefined));
  });
}

function createDaemonLink(path: string, socket: Socket): DaemonLink {
  const { tell, ask, onClose, close } = createTalk(path, socket);
  return {
    path,
    place: (wishes, label, onWaiting) =>
      ask({ op: 'place', wishes, ...(label && { label }) }, ['placed', 'refused'], onWaiting),
    resume: (job) => ask({ op: 'resume', ...job }, ['placed', 'refused']),
    nodes: async () => (await ask({ op: 'nodes' }, ['nodes'])).nodes,
    about: async () => (await ask({ op: 'about' }, ['about'])).about,
    explain: (job) => ask({ op: 'explain', job }, ['explained', 'refused']),
    counters: async () => (await ask({ op: 'counters' }, ['counters'])).counters,
    jobs: async () => (await ask({ op: 'jobs' }, ['jobs'])).jobs,
    setDraining: (isDraining) => ask({ op: isDraining ? 'drain' : 'undrain' }, ['done', 'refused']),
    started: (job, pid) => tell({ op: 'started', job, pid }),
    ended: (job, outcome, pid) => tell({ op: 'ended', job, outcome, pid }),
    unreachable: (job) => tell({ op: 'unreachable', job }),
    onClose,
    close: () => close('the connection was closed by this side'),
  };
}

type Answer = Exclude<ControlReply, { op: 'error' } | WaitingReply>;
type Asked<Request = ControlRequest> = Request extends { readonly id: number }
  ? Omit<Request, 'id'>
  : never;

interface Talk {
  tell(message: ControlRequest): void;
  /** Rejects if another answer comes than the expected ones, or none in time. */
  ask<Op extends Answer['op']>(
    request: Asked,
    expected: readonly Op[],
    onWaiting?: (reply: WaitingReply) => void,
  ): Promise<Extract<Answer, { op: Op }>>;
  onClose(listener: () => void): void;
  close(reason: string): void;
}

interface PendingRequest {
  onAnswer(answer: Answer): void;
  reject(error: Error): void;
  readonly timer: NodeJS.Timeout;
  readonly onWaiting: ((reply: WaitingReply) => void) | undefined;
}

function createTalk(path: string, socket: Socket): Talk {
  const pending = new Map<number, PendingRequest>();
  const closeListeners: (() => void)[] = [];
  let lastId = 0;
  let queue = '';
  let isClosed = false;

  function flush(): void {
    if (queue !== '') socket.write(queue);
    queue = '';
  }

  /** All lines of one turn of the event loop leave in one write. */
  function send(line: string): void {
    if (isClosed) return;
    if (queue === '') process.nextTick(flush);
    queue += `${line}\n`;
  }

  function close(reason: string): void {
    if (isClosed) return;
    isClosed = true;
    // The last message is often an `ended`.
    flush();
    socket.destroySoon();
    for (const { timer, reject } of pending.values()) {
      clearTimeout(timer);
      reject(new Error(`dshd at ${path}: ${reason}`));
    }
    for (const listener of closeListeners) listener();
  }

  readReplies(socket, close, (reply) => {
    const asked = pending.get(reply.id);
    clearTimeout(asked?.timer);
    // The answer may take hours from now on.
    if (reply.op === 'waiting') return asked?.onWaiting?.(reply);
    pending.delete(reply.id);
    // If the question has timed out, nobody will use this reservation.
    if (asked) asked.onAnswer(reply);
    else if (reply.op === 'placed')
      send(JSON.stringify({ op: 'ended', job: reply.job } satisfies ControlRequest));
  });

  return {
    tell: (message) => send(JSON.stringify(message)),
    ask: (request, expected, onWaiting) =>
      new Promise((resolve, reject) => {
        const fail = (reason: string): void => reject(new Error(`dshd at ${path}${reason}`));
        if (isClosed) return fail(': the connection was closed');
        lastId += 1;
        const id = lastId;
        const seconds = onWaiting ? WAITING_SECONDS : ANSWER_SECONDS;
        const timer = setTimeout(() => {
          pending.delete(id);
          fail(` did not answer within ${formatDuration(seconds * 1000)}`);
        }, seconds * 1000);
        const onAnswer = (answer: Answer): void => {
          if ((expected as readonly string[]).includes(answer.op)) resolve(answer as never);
          else fail(`: it answered ${answer.op} instead of ${expected.join(' or ')}`);
        };
        pending.set(id, { onAnswer, reject, timer, onWaiting });
        const line = JSON.stringify({ ...request, id });
        if (Buffer.byteLength(line) < CONTROL_REQUEST_BYTES_MAX) send(line);
        // dshd would close the connection, and all other jobs would end with it.
        else onAnswer({ op: 'refused', id, reason: 'the request is too long; name fewer nodes' });
      }),
    close,
    onClose: (listener) => closeListeners.push(listener),
  };
}

function readReplies(
  socket: Socket,
  close: (reason: string) => void,
  onReply: (reply: Answer | WaitingReply) => void,
): void {
  const splitter = createLineSplitter(CONTROL_REPLY_BYTES_MAX);
  socket.on('data', (piece: Buffer) => {
    for (const line of splitter.push(piece)) {
      const reply = decodeControlReply(line);
      if (!reply) close(`it sent an invalid reply: ${line.slice(0, 60)}`);
      else if (reply.op !== 'error') onReply(reply);
      // Refuses only the one question. The connection stays, since all other jobs would end with it.
      else if (reply.id !== undefined)
        onReply({ op: 'refused', id: reply.id, reason: `dshd: ${reply.reason}` });
      else close(`it refused our request: ${reply.reason}`);
    }
    if (splitter.error !== undefined) close(`it sent ${splitter.error}`);
  });
  socket.on('error', (error) => close(error.message));
  socket.on('close', () => close('the connection was closed'));
}
