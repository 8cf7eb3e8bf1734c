/** A channel: the stream of frames between the agent and one runner, which multiplexes many jobs. */
import { succeedsWithin } from '../timeout.ts';
import { IncompatibleRunnerError } from './login.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import {
  DATA_BYTES_MAX,
  type Frame,
  isFinalFrame,
  PROTOCOL_VERSION,
} from '../../core/wire/frame.ts';
import { appendLaunchParameters } from '../../core/wire/command.ts';
import { isSsh } from '../../ssh/remote-shell.ts';
import { type Connection, monitorConnection } from './connection.ts';
import { createFrameLink } from '../../os/streams/frame-link.ts';
import type { LeaseHolder } from './leases.ts';
import type { SshTarget } from './ssh.ts';
import { startTransport, type Transport, type TransportContext } from './transport.ts';

/** A channel to the runner on one node. It stays open through outages until its leases expire. */
export interface Channel
  extends Connection,
    Pick<Transport, 'destination' | 'getStreamArgv' | 'updateTarget'> {
  /** Resolves with a one-line reason when the channel has closed. */
  readonly closed: Promise<string>;
  /** Returns true as soon as the channel begins to close. */
  isClosed(): boolean;
  /** Returns the round-trip time to the node as of the latest command, or 0 if it is unknown. */
  getRttMs(): number;
  jobCount(): number;
  /**
   * Starts a job by sending its encoded command in a START frame. Returns undefined, having sent
   * nothing, if the channel is already closed.
   */
  start(command: Uint8Array, leaseMs: number, handlers: RemoteJobHandlers): RemoteJob | undefined;
  /** Closes the channel. The runner kills its jobs. */
  close(reason: string): void;
}

/** The functions that receive a job's frames, or learn that it is lost. */
export interface RemoteJobHandlers extends LeaseHolder {
  /**
   * Called for each frame that the runner sends about the job. No handler is called after the
   * _final frame_, which reports the job's outcome.
   */
  onFrame(frame: Frame): void;
}

/** A job that was started on a channel. */
export interface RemoteJob {
  send(frame: Frame): void;
  /**
   * Makes the runner terminate the job. The handlers are not called again. Resolves once the job
   * has stopped, which during an outage may take until its lease expires. Unless the runner has
   * confirmed that, the result is the reason why the job is lost.
   */
  abandon(): Promise<string | undefined>;
}

/** More than a login takes, even through a jump host. */
const LOGIN_ROUND_TRIPS = 30;

/**
 * Opens a channel, and installs the runner on the host if it has no compatible one. Rejects with the
 * reason why the host is unreachable.
 */
export function openChannel(
  target: SshTarget,
  context: TransportContext,
  idleLeaseMs: number,
): Promise<Channel> {
  return connect(target, context, idleLeaseMs).catch((error: Error) => {
    if (!(error instanceof IncompatibleRunnerError) || target.environment['DSH_EXEC']) throw error;
    return connect({ ...target, hasIncompatibleDsh: true }, context, idleLeaseMs);
  });
}

async function connect(
  target: SshTarget,
  context: TransportContext,
  idleLeaseMs: number,
): Promise<Channel> {
  const timeoutMs = context.timeoutMs + LOGIN_ROUND_TRIPS * Math.floor(target.rttMs ?? 0);
  const transport = await startTransport(target, { ...context, timeoutMs });
  const { channel, version } = createChannel(transport, idleLeaseMs);
  const greeting = Promise.race([version, channel.closed]);
  if (!(await succeedsWithin(greeting, timeoutMs))) {
    channel.close(`no response within ${formatDuration(timeoutMs)}`);
  }
  const result = await greeting;
  if (result === PROTOCOL_VERSION) {
    // There is no estimate without a daemon, and it is 0 until the daemon has a sample.
    if (!target.rttMs && isSsh(target.remoteShell, target.destination)) {
      channel.updateTarget({ ...target, rttMs: await channel.measureRttMs() });
    }
    void transport.decideCompression();
    return channel;
  }
  if (typeof result === 'number') {
    channel.close(
      `its dshexec uses protocol version ${result}, but the local dsh uses ${PROTOCOL_VERSION}; ` +
        'install the same dsh version on both nodes',
    );
    throw new IncompatibleRunnerError(await channel.closed);
  }
  throw new Error(await channel.closed);
}

/** Wraps a transport in a channel. `version` resolves when the runner's HELLO arrives. */
function createChannel(
  transport: Transport,
  idleLeaseMs: number,
): { channel: Channel; version: Promise<number> } {
  /** The jobs by their number on this channel. Number 0 marks frames about the channel itself. */
  const jobs = new Map<number, ActiveJob>();
  let lastJobNumber = 0;
  let rttMs = 0;
  let isClosed = false;
  let onHello: (version: number) => void;
  const version = new Promise<number>((resolve) => {
    onHello = resolve;
  });

  function onFrame(number: number, frame: Frame): void {
    connection.recordFrame(frame);
    if (number === 0 && frame.type === 'hello') onHello(frame.version);
    if (number === 0 && frame.type === 'stopping') connection.retire();
    jobs.get(number)?.receive(frame);
  }

  function close(reason?: string): void {
    isClosed = true;
    transport.stop(reason);
  }

  const link = createFrameLink(transport.socket, transport.socket, {
    onFrame,
    // Unless the runner has violated the protocol, the transport knows the reason best.
    onClose: close,
  });
  link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
  const connection = monitorConnection(transport, (frame) => link.send(0, frame), idleLeaseMs);
  const closed = transport.exited.then((reason) => {
    isClosed = true;
    connection.close(reason);
    return reason;
  });
  const channel: Channel = {
    ...connection,
    isResponsive: async (timeoutMs) => !isClosed && connection.isResponsive(timeoutMs),
    wake: async (timeoutMs) => !isClosed && connection.wake(timeoutMs),
    isClosed: () => isClosed,
    closed,
    destination: transport.destination,
    getStreamArgv: transport.getStreamArgv,
    updateTarget(target) {
      rttMs = target.rttMs || rttMs;
      transport.updateTarget({ ...target, rttMs });
    },
    getRttMs: () => rttMs,
    jobCount: () => jobs.size,
    start(command, leaseMs, handlers) {
      if (isClosed) return undefined;
      const number = (lastJobNumber += 1);
      const send = (frame: Frame): void => link.send(number, frame);
      const job = createJob(connection, leaseMs, handlers, {
        send,
        onEnd: () => jobs.delete(number),
      });
      jobs.set(number, job);
      send({ type: 'start', fields: appendLaunchParameters(command, { leaseMs }) });
      return job;
    },
    close,
  };
  return { channel, version };
}

interface ActiveJob extends RemoteJob {
  receive(frame: Frame): void;
}

/** Creates a job that holds a lease until its final frame arrives, even after it is abandoned. */
function createJob(
  connection: Connection,
  leaseMs: number,
  firstHandlers: RemoteJobHandlers,
  { send, onEnd }: { send(frame: Frame): void; onEnd(): void },
): ActiveJob {
  let handlers: RemoteJobHandlers | undefined = firstHandlers;
  const joinFragments = createFragmentJoiner();
  let resolveStopped: (reason: string | undefined) => void;
  const stopped = new Promise<string | undefined>((resolve) => {
    resolveStopped = resolve;
  });

  function end(reason?: string): void {
    releaseLease();
    onEnd();
    resolveStopped(reason);
  }

  const releaseLease = connection.acquireLease(leaseMs, {
    onConnectionChange: (isConnected) => handlers?.onConnectionChange?.(isConnected),
    onProblem: (message) => handlers?.onProblem?.(message),
    onLost(reason) {
      end(reason);
      send({ type: 'abandon' });
      handlers?.onLost(reason);
    },
  });
  return {
    send,
    receive(frame) {
      if (isFinalFrame(frame)) end();
      const whole = joinFragments(frame);
      if (whole) handlers?.onFrame(whole);
    },
    abandon() {
      if (handlers) send({ type: 'abandon' });
      handlers = undefined;
      return stopped;
    },
  };
}

/** Returns a function that holds back a job's FRAGMENT frames, and prepends them to its next DATA. */
function createFragmentJoiner(): (frame: Frame) => Frame | undefined {
  let held: Uint8Array | undefined;
  return (frame) => {
    if (frame.type !== 'fragment' && frame.type !== 'data') return frame;
    const bytes = held ? Buffer.concat([held, frame.bytes]) : frame.bytes;
    held = frame.type === 'fragment' && bytes.length < DATA_BYTES_MAX ? bytes : undefined;
    return held ? undefined : { type: 'data', stream: frame.stream, bytes };
  };
}
