/** The agent's side of one client: its HELLO, its one request, and then its command. */
import type { Socket } from 'node:net';
import { type Frame, isEndFrame, PROTOCOL_VERSION } from '../core/wire/frame.ts';
import { type Command, type Services, startCommand } from './command.ts';
import { createFrameLink } from './transport/frame-link.ts';
import { readRequest } from './request.ts';

export interface Client {
  /** The agent ends: tells the client what became of its command. */
  end(): void;
}

/** A client runs one command, under this job number. */
const CLIENT_JOB = 1;
/** A client that has sent no request by then is dropped. */
const REQUEST_DEADLINE_MS = 10_000;
/** Much less than the client's own deadline for the agent's HELLO. */
const GREETING_MS = 1000;

/** @param onEnd is called once, when the client's socket is closed. */
export function serveClient(socket: Socket, services: Services, onEnd: () => void): Client {
  let phase: 'hello' | 'request' | 'command' | 'over' = 'hello';
  let isGreeted = false;
  let command: Command | undefined;
  const link = createFrameLink(socket, socket, { onFrame, onClose });
  let timer = setTimeout(link.destroy, REQUEST_DEADLINE_MS);

  function greet(): void {
    if (!isGreeted) link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
    isGreeted = true;
  }

  function reply(frame: Frame): void {
    if (phase === 'over') return;
    greet();
    link.send(CLIENT_JOB, frame);
    if (isEndFrame(frame)) close();
    // After RUN_HERE the socket stays open, and shows how long the client runs the command itself.
    else if (frame.type === 'run-here') phase = 'over';
  }

  function close(): void {
    phase = 'over';
    clearTimeout(timer);
    // Closes our direction only. The client may still send credit for what it reads, and if that
    // write failed, it would drop the rest. It closes its side when it has read the end.
    link.end();
  }

  function refuse(message: string): void {
    reply({ type: 'failed', reason: 'bad-request', message });
  }

  function onFrame(number: number, frame: Frame): void {
    if (phase === 'hello') onHello(frame);
    else if (phase === 'request') onRequest(number, frame);
    else if (phase === 'command') {
      if (frame.type === 'abandon') link.destroy();
      else if (frame.type === 'ping') link.send(number, { type: 'pong' });
      else command?.onFrame(frame);
    } else if (isEndFrame(frame)) command?.onEndHere(frame);
  }

  function onHello(frame: Frame): void {
    if (frame.type !== 'hello' || frame.version !== PROTOCOL_VERSION) {
      return refuse(`expected HELLO of protocol ${PROTOCOL_VERSION}`);
    }
    phase = 'request';
    // If nothing more comes in this turn, the client waits for our HELLO.
    setImmediate(() => phase === 'request' && greet());
  }

  function onRequest(number: number, frame: Frame): void {
    if (frame.type !== 'request' || number !== CLIENT_JOB) {
      return refuse(`expected REQUEST for job ${CLIENT_JOB}, not ${frame.type} for ${number}`);
    }
    const request = readRequest(frame.fields.slice());
    if (!request.ok) return refuse(request.reason);
    clearTimeout(timer);
    // HELLO can wait for the first reply, so that the client wakes up only once. If that takes long,
    // HELLO tells the client that the agent is alive.
    timer = setTimeout(greet, GREETING_MS);
    phase = 'command';
    command = startCommand(request.value, reply, services);
  }

  function onClose(): void {
    phase = 'over';
    clearTimeout(timer);
    command?.abandon();
    onEnd();
  }

  return {
    end() {
      // Nothing has run for a client that was not greeted, so it turns to the next agent.
      if (!isGreeted) return link.destroy();
      command?.end('the dsh agent was stopped');
      close();
      socket.destroySoon();
    },
  };
}
