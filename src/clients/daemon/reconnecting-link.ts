/** A connection to the local dshd that survives a restart of the daemon. */
import { lstatSync } from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import type { DaemonLink, PlaceReply } from './control-client.ts';
import { connectOrStartDaemon } from './repairs.ts';

/**
 * A connection to the daemon that reconnects as needed, so it may use several `DaemonLink`s (socket
 * connections) over time.
 */
export interface ReconnectingLink {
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

interface LinkState {
  readonly environment: NodeJS.ProcessEnv;
  readonly socketPaths: readonly string[];
  onClose(link: DaemonLink): void;
  /** All open links, including those that a newer one has replaced. */
  readonly links: Set<DaemonLink>;
  /** Resolves to the current link. Undefined if the next request has to connect. */
  connecting: Promise<DaemonLink | undefined> | undefined;
  /** The inode of the first socket path, as of the last connection attempt. */
  preferredSocketInode: number | undefined;
  isClosed: boolean;
}

/**
 * The pause between attempts to reconnect. Together they last a minute, which is enough for the
 * daemon to be upgraded or restarted.
 */
const RECONNECT_INTERVAL_MS = 500;
const RECONNECT_ATTEMPTS = 120;
/**
 * How many times a request is tried. A broken connection may only mean that the daemon was
 * restarted. A dying daemon's socket may still accept the second connection, so only the third
 * attempt is conclusive.
 */
const REQUEST_ATTEMPTS = 3;

/** Maintains one current link to the daemon, and opens a new link after the current one closes. */
export function createReconnectingLink(
  environment: NodeJS.ProcessEnv,
  socketPaths: readonly string[],
  onClose: (link: DaemonLink) => void,
): ReconnectingLink {
  const state: LinkState = {
    environment,
    socketPaths,
    onClose,
    links: new Set(),
    connecting: undefined,
    preferredSocketInode: undefined,
    isClosed: false,
  };
  return {
    request: (send) => request(state, send),
    requestAfterRestart: (send, isCanceled, attemptsMax = RECONNECT_ATTEMPTS) =>
      requestAfterRestart(state, send, isCanceled, attemptsMax),
    close() {
      state.isClosed = true;
      for (const link of state.links) link.close();
      void state.connecting?.then((link) => link?.close());
    },
  };
}

async function request<Reply>(
  state: LinkState,
  send: DaemonRequest<Reply>,
): Promise<DaemonResponse<Reply>> {
  const { socketPaths } = state;
  // If the preferred socket has changed since the last connection attempt, `dshctl up` has
  // created a new cluster, so connect to that cluster's daemon. The old link stays open, because
  // jobs that were placed through it may still be running.
  if (socketPaths.length > 1 && readInode(socketPaths[0]!) !== state.preferredSocketInode) {
    state.connecting = undefined;
  }

  let reason = '';
  for (let attempts = 0; attempts < REQUEST_ATTEMPTS; attempts += 1) {
    state.connecting ??= connect(state);
    const attempt = state.connecting;
    const link = await attempt;
    if (!link) {
      return { link: undefined, reason: `dshd is not running at ${socketPaths.join(' or ')}` };
    }

    try {
      return { link, reply: await send(link) };
    } catch (error) {
      reason = (error as Error).message;
      // Retry only if the link has closed. In that case, `connecting` has been reset.
      if (state.connecting === attempt) break;
    }
  }
  return { link: undefined, reason };
}

async function requestAfterRestart(
  state: LinkState,
  send: DaemonRequest<PlaceReply>,
  isCanceled: () => boolean,
  attemptsMax: number,
): Promise<DaemonResponse<PlaceReply>> {
  const shouldGiveUp = (): boolean => state.isClosed || isCanceled();
  let response: DaemonResponse<PlaceReply> = { link: undefined, reason: '' };
  for (let attempts = 0; attempts < attemptsMax && !shouldGiveUp(); attempts += 1) {
    await new Promise((resolve) => setTimeout(resolve, RECONNECT_INTERVAL_MS));
    if (shouldGiveUp()) break;
    response = await request(state, send);
    if (response.link) break;
  }
  return response;
}

function connect(state: LinkState): Promise<DaemonLink | undefined> {
  function clearAttempt(): void {
    if (state.connecting === attempt) state.connecting = undefined;
  }

  state.preferredSocketInode = readInode(state.socketPaths[0]!);
  const attempt = connectOrStartDaemon(state.environment, state.socketPaths).then((link) => {
    if (!link) {
      clearAttempt();
      return undefined;
    }

    state.links.add(link);
    link.onClose(() => {
      state.links.delete(link);
      clearAttempt();
      state.onClose(link);
    });
    return link;
  });
  return attempt;
}

function readInode(path: string): number | undefined {
  // The socket is often missing, and an exception would slow every command down.
  return orUndefined(() => lstatSync(path, { throwIfNoEntry: false })?.ino);
}
