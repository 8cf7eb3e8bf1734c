/**
 * One command: placed, tried on one node after the other until one accepts it, and relayed to its
 * end.
 *
 * Until START is sent, the command has not started, so it can always be placed again. If the
 * channel is cut after START, the outcome is unknown. The command is then lost, unless the request
 * allows another run and neither side has received anything.
 */
import { hostname } from 'node:os';
import type { EndFrame, Frame } from '../core/wire/frame.ts';
import { type Call, type FailedAttempt, type NodeServices, tryNode } from './run-on-node.ts';
import { describeEnd, type Reservation } from './placement/daemon-connection.ts';
import type { Line, Lines } from './recipes/build-throttle.ts';
import type { NodePlace, Placer } from './placement/request-node.ts';
import { createRelay } from './relay.ts';
import type { JobRequest } from './request.ts';
import { isInMemory } from './filesystem/shared-filesystems.ts';
import { createWaitingNotice } from './placement/pending-notice.ts';

export interface Command {
  /** A frame from the client for its command; the bytes are valid during the call only. */
  onFrame(frame: Frame): void;
  /** The client has run the command itself. */
  onEndHere(frame: EndFrame): void;
  /** The client is gone: ends the command, wherever it is. */
  abandon(): void;
  /** The agent ends: tells the client, and does not wait for the command. */
  end(message: string): void;
}

export interface Services extends NodeServices {
  readonly placer: Placer;
  readonly lines: Lines;
  /** True once for each text. */
  isFirst(text: string): boolean;
}

interface PlacedCall extends Call {
  /** Of a line of a Makefile. */
  readonly line: Line | undefined;
  readonly services: Services;
  reservation: Reservation | undefined;
  /** The client gets this message when no other node is left. */
  failure: EndFrame | undefined;
  /** With -v: why the last node was not used; shown when the next one is tried. */
  notice: string | undefined;
  retriesLeft: number;
}

/** @param reply takes the frames for the client; an end frame or RUN_HERE is the last. */
export function startCommand(
  request: JobRequest,
  reply: (frame: Frame) => void,
  services: Services,
): Command {
  const { lines, placer, refusals } = services;
  const relay = createRelay(reply);
  const call: PlacedCall = {
    line: request.isLine
      ? lines.take(() => placer.listNodes(request, refusals.find(request)?.nodes))
      : undefined,
    request,
    relay,
    reply,
    notifyOnce(topic, message) {
      if (message && services.isFirst(`${request.session} ${topic}`)) notify(call, message);
    },
    services,
    node: '',
    reservation: undefined,
    failure: undefined,
    notice: undefined,
    retriesLeft: request.retries,
    isGone: false,
  };

  function abandon(): boolean {
    if (!call.isGone) call.line?.leave();
    call.isGone = true;
    const wasRunning = relay.abandon();
    // If the client runs its command itself, the client's end is also the command's end.
    call.reservation?.ended(wasRunning ? 'cancelled' : undefined);
    return wasRunning;
  }

  // An error in one command must not end the agent and with it all other commands.
  placeAndRun(call).catch((error: Error) => {
    abandon();
    reply({ type: 'lost', pid: relay.pid, message: `the agent failed: ${error.message}` });
  });
  return {
    abandon,
    onEndHere: (frame) => call.reservation?.ended(describeEnd(frame)),
    end(message) {
      const isLost = abandon() || call.failure?.type === 'lost';
      if (isLost) reply(explainLoss(relay.pid, `${call.node}: ${message}`));
      else reply({ type: 'failed', reason: 'no-node', message });
    },
    onFrame(frame) {
      if (relay.fromClient(frame)) return;
      abandon();
      const message = 'the client sent too much before the command started';
      reply({ type: 'failed', reason: 'bad-request', message });
    },
  };
}

async function placeAndRun(call: PlacedCall): Promise<void> {
  const { request, relay, services } = call;
  const { placer, refusals } = services;
  await call.line?.turn;
  if (request.detached !== undefined) {
    const node = await placer.findOwnName(request);
    call.accept = () => call.reply({ type: 'accepted', node });
  }
  const waiting = request.wait && createWaitingNotice(call);
  const lack = refusals.find(request);
  if (lack) call.failure = { type: 'failed', reason: 'no-directory', message: lack.message };
  let lacking = lack?.nodes.filter((node) => !request.exclude.includes(node)) ?? [];
  const tried = new Set([...request.exclude, ...lacking]);
  while (!call.isGone) {
    const isOnlyHere =
      isInMemory(request.directory) || (refusals.find(request)?.isEverywhere ?? false);
    const place = await placer.place(request, tried, isOnlyHere, waiting);
    if (place.kind === 'refused') {
      if (lacking.length === 0) return refuse(call, place.reason);
      // What the agent remembers of these nodes may be out of date, so it asks them last.
      for (const node of lacking) tried.delete(node);
      lacking = [];
      continue;
    }
    const { node, reservation } = place;
    call.reservation = reservation;
    if (call.isGone) return reservation.ended();
    waiting?.end(place);
    for (const line of place.explanation ?? []) notify(call, line);
    if (tried.has(node)) {
      // The daemon would name it again each time.
      reservation.ended();
      return refuse(call, `${node} is excluded, and no other node was found`);
    }
    tried.add(node);
    if (call.notice) notify(call, call.notice);
    call.notifyOnce('dshd', place.notice);
    call.notifyOnce('directories', refusals.find(request)?.message);
    if (place.kind === 'node') {
      const end = await tryNode(call, place, services);
      if (end.kind === 'ended') return;
      // Nothing is wrong with the node, so the wait goes on.
      if (end.kind === 'taken') tried.delete(node);
      if (!leaveNode(call, place, end)) return call.reply(call.failure!);
    } else if (relay.hasStarted) {
      // The client reads its input already, so a command that it runs itself would miss that.
      reservation.ended();
    } else {
      reservation.started();
      call.accept?.();
      return call.reply({ type: 'run-here', node });
    }
  }
}

function notify({ reply }: Call, message: string): void {
  reply({ type: 'notice', message });
}

function refuse(call: PlacedCall, message: string): void {
  const { reply, request, relay, failure = { type: 'failed', reason: 'no-node', message } } = call;
  if (!request.mayRunHere || relay.hasStarted || failure.type !== 'failed') return reply(failure);
  const notice = `${failure.message}; running here`;
  if (request.isLine) call.notifyOnce('line', notice);
  else notify(call, notice);
  reply({ type: 'run-here', node: hostname() });
}

/** Returns whether the command may run on another node. If not, or if there is none, `failure` is its end. */
function leaveNode(
  call: PlacedCall,
  { node, reservation }: NodePlace,
  { kind, reason }: FailedAttempt,
): boolean {
  const { relay, request } = call;
  if (kind === 'cut') {
    reservation.ended('lost');
    const message = `${node}: contact was lost: ${reason}`;
    call.failure = explainLoss(relay.pid, message);
    if (call.retriesLeft === 0 || !relay.isRepeatable) return false;
    call.retriesLeft -= 1;
    notify(call, `${message}; running it again`);
    return true;
  }
  if (kind === 'unreachable') reservation.unreachable();
  else reservation.ended('not started');
  if (kind === 'taken') return true;
  const message = `${node}: ${reason}`;
  // If an earlier run was cut, the outcome stays unknown.
  if (call.failure?.type !== 'lost') {
    const why = kind === 'unreachable' ? 'no-node' : 'no-directory';
    call.failure = { type: 'failed', reason: why, message };
  }
  if (request.verbosity > 0) call.notice = `${message}; trying another node`;
  return kind === 'unreachable' || relay.isRepeatable;
}

function explainLoss(pid: number, message: string): EndFrame {
  const what = pid === 0 ? 'the command may have run' : `process ${pid} may still have run`;
  return { type: 'lost', pid, message: `${message}; ${what}` };
}
