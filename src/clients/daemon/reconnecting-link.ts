/** A connection to the local dshd that survives a restart of the daemon. */
import { lstatSync } from 'node:fs';
import { orUndefined } from '../../core/result.ts';
import type { DaemonLink, PlaceReply } from './control-client.ts';
import { connectOrStartDaemon } from './repairs.ts';

/** Reconnects as needed, so it may use several `DaemonLink`s (socket connections) over time. */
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

/** Retry for a minute, which is enough for the daemon to be upgraded or restarted. */
const RECONNECT_INTERVAL_MS = 500;
const RECONNECT_ATTEMPTS = 120;

/** Maintains one current link to the daemon, and opens a new link after the current one closes. */
export function createReconnectingLink(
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
    if (socketPaths.length > 1 && readInode(socketPaths[0]!) !== preferredSocketInode) {
      connecting = undefined;
    }
    // A broken connection may only mean that the daemon was restarted, so try again. A dying
    // daemon's socket may still accept the second connection, so only the third attempt is conclusive.
    for (let attempts = 0; attempts < 3; attempts += 1) {
      connecting ??= connect();
      const attempt = connecting;
      const link = await attempt;
      if (!link) {
        return { link: undefined, reason: `dshd is not running at ${socketPaths.join(' or ')}` };
      }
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
  // The socket is often missing, and an exception would slow every command down.
  return orUndefined(() => lstatSync(path, { throwIfNoEntry: false })?.ino);
}
