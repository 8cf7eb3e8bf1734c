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
import { createFrameLink } from '../os/streams/frame-link.ts';
import { logUnexpectedError } from './log.ts';
import { type JobRequest, parseRequest } from './request.ts';

/** A connected `dsh` client. */
export interface ClientConnection {
  /** Reports the command's outcome to the client and disconnects. Called when the agent stops. */
  stop(): void;
  /** Returns undefined if the client has sent none. dshctl's queries must not keep the agent alive. */
  getCommand(): Command | undefined;
}

/** A client that has sent no request within this time is disconnected. */
const REQUEST_TIMEOUT_MS = 10_000;
/**
 * The agent delays its HELLO frame until its first reply, but by no more than this time. The
 * client's timeout for HELLO is much longer.
 */
const HELLO_DELAY_MS_MAX = 1000;

/**
 * Serves a newly accepted client.
 *
 * @param onDisconnect Called once, when the client's socket has closed.
 */
export function serveClient(
  socket: Socket,
  services: Services,
  onDisconnect: () => void,
): ClientConnection {
  // In the 'done' phase, the agent sends no more frames. The client may still be running the
  // command locally.
  let phase: 'hello' | 'request' | 'command' | 'done' = 'hello';
  let isHelloSent = false;
  let command: Command | undefined;
  let waker: ClientWaker | undefined;
  const link = createFrameLink(socket, socket, { onFrame, onClose });
  let timer = setTimeout(link.destroy, REQUEST_TIMEOUT_MS);

  function sendHello(): void {
    if (!isHelloSent) link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
    isHelloSent = true;
  }

  function reply(frame: Frame): void {
    if (phase === 'done') return;
    sendHello();
    link.send(CLIENT_JOB, frame);
    waker?.onFrameToClient(frame);
    if (isFinalFrame(frame)) close();
    // After RUN_LOCAL, the client runs the command itself. The socket stays open until that command
    // exits.
    else if (frame.type === 'run-local') phase = 'done';
  }

  function close(): void {
    phase = 'done';
    clearTimeout(timer);
    // Half-close only. The client may still send flow control credit for the output that it reads.
    // If the socket were fully closed, that write would fail, and the client would drop the
    // remaining output. The client closes its side after reading EOF.
    link.end();
  }

  function onFrame(job: number, frame: Frame): void {
    waker?.onFrameFromClient(frame);
    if (phase === 'hello') {
      onHello(frame);
    } else if (phase === 'request') {
      onRequest(job, frame);
    } else if (phase === 'command') {
      if (frame.type === 'abandon') link.destroy();
      else if (frame.type === 'ping') link.send(job, { type: 'pong' });
      else command?.onFrame(frame);
    } else if (isFinalFrame(frame)) {
      command?.dispatch({ type: 'ended', frame });
    }
  }

  function onHello(frame: Frame): void {
    if (frame.type !== 'hello' || frame.version !== PROTOCOL_VERSION) {
      return reply(toRejection(`expected HELLO of protocol ${PROTOCOL_VERSION}`));
    }
    phase = 'request';
    // If no request follows in this event loop iteration, the client is waiting for the agent's
    // HELLO.
    setImmediate(() => phase === 'request' && sendHello());
  }

  function onRequest(job: number, frame: Frame): void {
    if (frame.type === 'list-warm') {
      for (const node of services.warmNodes.list()) reply({ type: 'warm', node });
      return close();
    }
    const request = readRequest(job, frame, socket);
    if (!request.ok) return reply(toRejection(request.reason));
    clearTimeout(timer);
    // Delay HELLO until the first reply, so that the client wakes up only once. If that reply is
    // slow, the timer sends HELLO by itself to show that the agent is alive.
    timer = setTimeout(sendHello, HELLO_DELAY_MS_MAX);
    phase = 'command';
    waker = createClientWaker(getWatchablePid(request.value));
    command = startCommand(request.value, withLocalReason(request.value, reply), services);
  }

  function onClose(): void {
    phase = 'done';
    clearTimeout(timer);
    waker?.cancel();
    command?.dispatch({ type: 'client-closed' });
    onDisconnect();
  }

  return {
    getCommand: () => command,
    stop() {
      // If the client has not received HELLO, its command has not run. Just disconnect, and the
      // client retries with the next agent.
      if (!isHelloSent) return link.destroy();
      command?.dispatch({ type: 'agent-stopped', reason: 'the dsh agent was stopped' });
      close();
      socket.destroySoon();
    },
  };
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

function toRejection(message: string): Frame {
  return { type: 'failed', reason: 'bad-request', message };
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
