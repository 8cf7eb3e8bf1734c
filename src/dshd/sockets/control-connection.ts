/** Serves one client of the control socket, without letting it hold up the others. */
import type { Socket } from 'node:net';
import {
  ADMIN_SUFFIX,
  CONTROL_REQUEST_BYTES_MAX,
  type ControlReply,
  isAdministratorRequest,
} from '../../core/wire/control.ts';
import type { DaemonInfo } from '../../core/wire/control-report.ts';
import { type ControlRequest, decodeControlRequest } from '../../core/wire/control-request.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { createUserVerifier, type UserVerifier } from './peer-user.ts';

/**
 * The most response data that may wait for a client to read it. Above this limit, the daemon stops
 * handling that client's requests.
 */
const BACKLOG_BYTES_MAX = 1024 * 1024;
const ADMIN_ONLY = `allowed only on the administrator's socket, whose name ends with ${ADMIN_SUFFIX}`;
/**
 * How long one client may occupy the event loop. The time is short, because a peer that asks this
 * daemon for a fresh load report waits only 20 ms.
 */
const TIME_SLICE_MS = 2;

/** The callbacks through which the daemon learns of clients and their requests. */
export interface ControlSocketHandlers {
  onOpen(client: number): void;
  onRequest(client: number, request: ControlRequest): void;
  onClose(client: number): void;
  /**
   * Handles the `about` request. The daemon's state machine (`core/daemon/daemon.ts`) cannot handle this
   * request, because the state machine does not know how the daemon was configured.
   */
  describe(): DaemonInfo;
}

interface ConnectionOptions {
  readonly client: number;
  readonly isAdmin: boolean;
  readonly path: string;
  readonly handlers: ControlSocketHandlers;
}

/** Reads a client's requests from an accepted socket, and writes the responses. */
export class ControlConnection {
  readonly #socket: Socket;
  readonly #options: ConnectionOptions;
  readonly #verifier: UserVerifier;
  readonly #splitter = createLineSplitter(CONTROL_REQUEST_BYTES_MAX);
  readonly #idsAwaitingResponse = new Set<number | undefined>();
  #bufferedLines: string[] = [];
  #isInputClosed = false;

  constructor(socket: Socket, options: ConnectionOptions) {
    const { client, path, handlers } = options;
    this.#socket = socket;
    this.#options = options;
    this.#verifier = createUserVerifier(socket, path, {
      forward: (request) => handlers.onRequest(client, request),
      reply: (response) => this.reply(response),
      onIdle: () => this.#handleLines(),
    });

    handlers.onOpen(client);
    socket.on('data', (bytes: Buffer) => {
      this.#bufferedLines.push(...this.#splitter.push(bytes));
      this.#handleLines();
    });
    socket.on('drain', () => this.#handleLines());
    socket.on('end', () => {
      this.#isInputClosed = true;
      this.#closeIfDone();
    });
    socket.on('error', () => socket.destroy());
    socket.on('close', () => handlers.onClose(client));
  }

  reply(response: ControlReply): void {
    this.#idsAwaitingResponse.delete(response.id);
    this.#socket.write(`${JSON.stringify(this.#verifier.redact(response))}\n`);
    this.#closeIfDone();
  }

  destroy(): void {
    this.#socket.destroy();
  }

  /**
   * Handles buffered requests. Pauses while the client is not reading its responses, which are long
   * in a large cluster. Yields after a time slice, so that a busy client cannot starve the others.
   */
  #handleLines(): void {
    if (this.#socket.destroyed) return;

    const deadlineMs = performance.now() + TIME_SLICE_MS;
    let handledCount = 0;
    for (const line of this.#bufferedLines) {
      if (!this.#isReady() || performance.now() >= deadlineMs) break;
      this.#handleLine(line);
      handledCount += 1;
    }
    this.#bufferedLines = this.#bufferedLines.slice(handledCount);

    if (this.#splitter.error !== undefined) {
      this.#socket.destroy();
    } else if (this.#bufferedLines.length === 0) {
      this.#socket.resume();
    } else {
      this.#socket.pause();
      if (this.#isReady()) setImmediate(() => this.#handleLines());
    }
    this.#closeIfDone();
  }

  #isReady(): boolean {
    return !this.#verifier.isBusy() && this.#socket.writableLength <= BACKLOG_BYTES_MAX;
  }

  #handleLine(line: string): void {
    const decoded = decodeControlRequest(line);
    if (!decoded.ok) {
      this.#writeError(decoded.id, decoded.reason);
      return;
    }

    const { request } = decoded;
    if (!this.#options.isAdmin && isAdministratorRequest(request)) {
      this.#writeError(request.id, `${request.op}: ${ADMIN_ONLY}`);
      return;
    }

    if ('id' in request) this.#idsAwaitingResponse.add(request.id);
    if (request.op === 'about') {
      this.reply({ op: 'about', id: request.id, about: this.#options.handlers.describe() });
    } else {
      this.#verifier.submit(request);
    }
  }

  #writeError(id: number | undefined, reason: string): void {
    this.#socket.write(`${JSON.stringify({ op: 'error', id, reason })}\n`);
  }

  /**
   * Closes the connection once a half-closed client has received the first response to each
   * request. Such a client may still be reading, as `echo ... | nc -U` does, but it may also have
   * been killed. Some requests get several responses, but the connection is not kept open for the
   * later ones. Otherwise, one pending job would keep all jobs of a dead client registered.
   */
  #closeIfDone(): void {
    if (!this.#isInputClosed || this.#verifier.isBusy()) return;
    const hasRequests = this.#idsAwaitingResponse.size > 0 || this.#bufferedLines.length > 0;
    if (!hasRequests) this.#socket.end();
  }
}
