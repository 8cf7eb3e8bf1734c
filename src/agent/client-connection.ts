/**
 * Serves one client connection: the HELLO handshake, the single request, and then the command's
 * frames.
 */
import type { Socket } from 'node:net';
import type { Result } from '../core/result.ts';
import { CLIENT_JOB, type Frame, isFinalFrame, PROTOCOL_VERSION } from '../core/wire/frame.ts';
import { describeError } from '../os/system-error.ts';
import { type ClientWaker, createClientWaker } from './client-waker.ts';
import { getWatchablePid } from './filesystem/session/fence.ts';
import { type Command, startCommand } from './command/command.ts';
import type { Services } from './command/invocation.ts';
import { createFrameLink, type FrameLink } from '../os/streams/frame-link.ts';
import { logUnexpectedError } from './log.ts';
import { type JobRequest, parseRequest } from './request.ts';

/** How long a client may take to send its request before it is disconnected. */
const REQUEST_TIMEOUT_MS = 10_000;
/**
 * The longest time for which the agent delays its HELLO frame while it waits for its first reply.
 * The client's timeout for HELLO is much longer.
 */
const HELLO_DELAY_MS_MAX = 1000;

/** A connected `dsh` client. */
export class ClientConnection {
  readonly #socket: Socket;
  readonly #services: Services;
  readonly #link: FrameLink;
  /**
   * The stage that the connection has reached. When it is `done`, the agent sends no more frames.
   * The client may still run the command locally.
   */
  #phase: 'hello' | 'request' | 'command' | 'done' = 'hello';
  #isHelloSent = false;
  /** The timer that limits first the wait for the request, and then the delay of HELLO. */
  #timer: NodeJS.Timeout;
  #command: Command | undefined;
  #waker: ClientWaker | undefined;

  /**
   * Serves a newly accepted client.
   *
   * @param onDisconnect Called once, when the client's socket has closed.
   */
  constructor(socket: Socket, services: Services, onDisconnect: () => void) {
    this.#socket = socket;
    this.#services = services;
    this.#link = createFrameLink(socket, socket, {
      onFrame: (job, frame) => this.#onFrame(job, frame),
      onClose: () => {
        this.#onClose();
        onDisconnect();
      },
    });
    this.#timer = setTimeout(() => this.#link.destroy(), REQUEST_TIMEOUT_MS);
  }

  /**
   * Returns the client's command, or undefined if it has sent none. dshctl's queries must not keep
   * the agent alive.
   */
  getCommand(): Command | undefined {
    return this.#command;
  }

  /** Reports the command's outcome to the client and disconnects. Called when the agent stops. */
  stop(): void {
    // If the client has not received HELLO, its command has not run. Just disconnect, and the
    // client retries with the next agent.
    if (!this.#isHelloSent) {
      this.#link.destroy();
      return;
    }
    this.#command?.dispatch({ type: 'agent-stopped', reason: 'the dsh agent was stopped' });
    this.#close();
    this.#socket.destroySoon();
  }

  #onFrame(job: number, frame: Frame): void {
    this.#waker?.onFrameFromClient(frame);
    switch (this.#phase) {
      case 'hello':
        this.#onHello(frame);
        break;
      case 'request':
        if (frame.type === 'list-warm') this.#listWarmNodes();
        else this.#onRequest(job, frame);
        break;
      case 'command':
        if (frame.type === 'abandon') this.#link.destroy();
        else if (frame.type === 'ping') this.#link.send(job, { type: 'pong' });
        else this.#command?.onFrame(frame);
        break;
      case 'done':
        if (isFinalFrame(frame)) this.#command?.dispatch({ type: 'ended', frame });
        break;
    }
  }

  #onHello(frame: Frame): void {
    if (frame.type !== 'hello' || frame.version !== PROTOCOL_VERSION) {
      this.#reject(`expected HELLO of protocol ${PROTOCOL_VERSION}`);
      return;
    }

    this.#phase = 'request';
    // If no request follows in this event loop iteration, the client is waiting for the agent's
    // HELLO.
    setImmediate(() => {
      if (this.#phase === 'request') this.#sendHello();
    });
  }

  #listWarmNodes(): void {
    for (const node of this.#services.warmNodes.list()) this.#reply({ type: 'warm', node });
    this.#close();
  }

  #onRequest(job: number, frame: Frame): void {
    const request = readRequest(job, frame, this.#socket);
    if (!request.ok) {
      this.#reject(request.reason);
      return;
    }

    clearTimeout(this.#timer);
    // Delay HELLO until the first reply, so that the client wakes up only once. If that reply is
    // slow, the timer sends HELLO by itself to show that the agent is alive.
    this.#timer = setTimeout(() => this.#sendHello(), HELLO_DELAY_MS_MAX);

    this.#phase = 'command';
    this.#waker = createClientWaker(getWatchablePid(request.value));
    const reply = withLocalReason(request.value, (response) => this.#reply(response));
    this.#command = startCommand(request.value, reply, this.#services);
  }

  #reject(message: string): void {
    this.#reply({ type: 'failed', reason: 'bad-request', message });
  }

  #reply(frame: Frame): void {
    if (this.#phase === 'done') return;
    this.#sendHello();
    this.#link.send(CLIENT_JOB, frame);
    this.#waker?.onFrameToClient(frame);

    if (isFinalFrame(frame)) {
      this.#close();
    } else if (frame.type === 'run-local') {
      // The client runs the command itself. The socket stays open until that command exits.
      this.#phase = 'done';
    }
  }

  #sendHello(): void {
    if (this.#isHelloSent) return;
    this.#link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
    this.#isHelloSent = true;
  }

  #close(): void {
    this.#phase = 'done';
    clearTimeout(this.#timer);
    // Half-close only. The client may still send flow control credit for the output that it reads.
    // If the socket were fully closed, that write would fail, and the client would drop the
    // remaining output. The client closes its side after reading EOF.
    this.#link.end();
  }

  #onClose(): void {
    this.#phase = 'done';
    clearTimeout(this.#timer);
    this.#waker?.cancel();
    this.#command?.dispatch({ type: 'client-closed' });
  }
}

type Reply = (frame: Frame) => void;

/** Precedes RUN_LOCAL with the reason that a recipe client writes to the build log. */
function withLocalReason({ locality: { recipeReason } }: JobRequest, reply: Reply): Reply {
  return (frame) => {
    if (frame.type === 'run-local' && recipeReason) {
      reply({ type: 'local-reason', name: recipeReason });
    }
    reply(frame);
  };
}

function readRequest(job: number, frame: Frame, socket: Socket): Result<JobRequest> {
  if (frame.type !== 'request' || job !== CLIENT_JOB) {
    const reason = `expected REQUEST for job ${CLIENT_JOB}, not ${frame.type} for ${job}`;
    return { ok: false, reason };
  }
  try {
    return parseRequest(frame.fields.slice(), socket);
  } catch (error) {
    logUnexpectedError(error);
    return { ok: false, reason: describeError(error) };
  }
}
