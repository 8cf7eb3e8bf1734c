/** Matches responses to requests on one connection to the daemon's control socket. */
import type { Socket } from 'node:net';
import { formatDuration } from '../../core/text/quantity.ts';
import {
  CONTROL_REPLY_BYTES_MAX,
  CONTROL_REQUEST_BYTES_MAX,
  type ControlReply,
  decodeControlReply,
} from '../../core/wire/control.ts';
import type { ControlRequest } from '../../core/wire/control-request.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { createLineWriter } from '../../os/streams/line-writer.ts';

/** An interim response, which says why a job is still pending. */
export type PendingReply = Extract<ControlReply, { op: 'pending' }>;
type FinalReply = Exclude<ControlReply, { op: 'error' } | PendingReply>;
type RequestWithoutId<Request = ControlRequest> = Request extends { readonly id: number }
  ? Omit<Request, 'id'>
  : never;

interface InFlightRequest {
  readonly expected: readonly FinalReply['op'][];
  resolve(response: FinalReply): void;
  reject(error: Error): void;
  readonly timer: NodeJS.Timeout;
  readonly onPending: ((reply: PendingReply) => void) | undefined;
}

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

/** The client's end of a control connection. Its errors name the socket's path. */
export class RpcClient {
  readonly #path: string;
  readonly #socket: Socket;
  readonly #writer: ReturnType<typeof createLineWriter>;
  readonly #inFlight = new Map<number, InFlightRequest>();
  readonly #closeListeners: (() => void)[] = [];
  #lastId = 0;
  #isClosed = false;

  constructor(path: string, socket: Socket) {
    this.#path = path;
    this.#socket = socket;
    this.#writer = createLineWriter(socket);

    const splitter = createLineSplitter(CONTROL_REPLY_BYTES_MAX);
    socket.on('data', (chunk: Buffer) => {
      for (const line of splitter.push(chunk)) this.#handleLine(line);
      if (splitter.error !== undefined) this.close(`received ${splitter.error}`);
    });
    socket.on('error', (error) => this.close(error.message));
    socket.on('close', () => this.close('the connection was closed'));
  }

  /** Sends a request. Rejects on a timeout, or if the response is not of an expected type. */
  request<Op extends FinalReply['op']>(
    body: RequestWithoutId,
    expected: readonly Op[],
    onPending?: (reply: PendingReply) => void,
  ): Promise<Extract<FinalReply, { op: Op }>> {
    if (this.#isClosed) return Promise.reject(this.#createError('the connection was closed'));
    this.#lastId += 1;
    const id = this.#lastId;
    const seconds = onPending ? QUEUED_FIRST_RESPONSE_TIMEOUT_SECONDS : RESPONSE_TIMEOUT_SECONDS;

    const response = new Promise<FinalReply>((resolve, reject) => {
      const timer = startCountdown(seconds, () => {
        this.#inFlight.delete(id);
        const duration = formatDuration(seconds * 1000);
        reject(new Error(`dshd at ${this.#path} did not respond within ${duration}`));
      });
      const entry = { expected, resolve, reject, timer, onPending };
      this.#inFlight.set(id, entry);

      const line = JSON.stringify({ ...body, id });
      if (Buffer.byteLength(line) < CONTROL_REQUEST_BYTES_MAX) {
        this.#writer.write(line);
      } else {
        // An oversized request would make dshd close the connection, releasing all other jobs.
        const reason = 'the request is too long; name fewer nodes';
        this.#settle(entry, { op: 'refused', id, reason });
      }
    });
    return response as Promise<Extract<FinalReply, { op: Op }>>;
  }

  /** Sends a request that has no response. */
  notify(message: ControlRequest): void {
    if (!this.#isClosed) this.#writer.write(JSON.stringify(message));
  }

  /** Returns whether any request awaits its final response. */
  isWaiting(): boolean {
    return this.#inFlight.size > 0;
  }

  onClose(listener: () => void): void {
    this.#closeListeners.push(listener);
  }

  /** Closes the connection, and rejects the requests in flight with `reason`. */
  close(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    // The last queued message often reports that a job has finished, so it must not be dropped.
    this.#writer.flush();
    this.#socket.destroySoon();

    for (const { timer, reject } of this.#inFlight.values()) {
      clearInterval(timer);
      reject(this.#createError(reason));
    }
    for (const listener of this.#closeListeners) listener();
  }

  #handleLine(line: string): void {
    const reply = decodeControlReply(line);
    if (!reply) {
      this.close(`invalid response: ${line.slice(0, 60)}`);
    } else if (reply.op !== 'error') {
      this.#handleReply(reply);
    } else if (reply.id === undefined) {
      this.close(`request rejected: ${reply.reason}`);
    } else {
      // Fail only this request. Closing the connection would release all other jobs.
      this.#handleReply({ op: 'refused', id: reply.id, reason: `dshd: ${reply.reason}` });
    }
  }

  #handleReply(reply: FinalReply | PendingReply): void {
    const entry = this.#inFlight.get(reply.id);
    if (!entry) {
      // The request has timed out, so release the reservation, which nothing will use.
      if (reply.op === 'placed') this.notify({ op: 'finished', job: reply.job });
      return;
    }

    // Any response stops the timer, because the final one for a queued job may take hours.
    clearInterval(entry.timer);
    if (reply.op === 'pending') {
      entry.onPending?.(reply);
    } else {
      this.#inFlight.delete(reply.id);
      this.#settle(entry, reply);
    }
  }

  #settle({ expected, resolve, reject }: InFlightRequest, reply: FinalReply): void {
    if (expected.includes(reply.op)) {
      resolve(reply);
    } else {
      reject(
        this.#createError(`unexpected response ${reply.op}; expected ${expected.join(' or ')}`),
      );
    }
  }

  #createError(reason: string): Error {
    return new Error(`dshd at ${this.#path}: ${reason}`);
  }
}

/** Counts ticks, so that the time during which this node was frozen counts as one second. */
function startCountdown(seconds: number, onTimeout: () => void): NodeJS.Timeout {
  let ticks = 0;
  const timer = setInterval(() => {
    ticks += 1;
    if (ticks < seconds) return;
    clearInterval(timer);
    onTimeout();
  }, 1000);
  return timer;
}
