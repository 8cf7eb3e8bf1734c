/** A channel: the stream of frames between the agent and one runner, which multiplexes many jobs. */
import { succeedsWithin } from '../timeout.ts';
import { IncompatibleRunnerError } from './login.ts';
import { formatDuration } from '../../core/text/quantity.ts';
import { type Frame, PROTOCOL_VERSION } from '../../core/wire/frame.ts';
import { isSsh } from '../../ssh/remote-shell.ts';
import { type Connection, monitorConnection } from './connection.ts';
import { createFrameLink } from '../../os/streams/frame-link.ts';
import { createChannelJobs, type RemoteJob, type RemoteJobHandlers } from './channel-jobs.ts';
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

/**
 * The round trips that are added to the time limit for a login, which takes fewer even through a
 * jump host.
 */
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
  await checkGreeting(channel, version, timeoutMs);

  // There is no estimate without a daemon, and it is 0 until the daemon has a sample.
  if (!target.rttMs && isSsh(target.remoteShell, target.destination)) {
    channel.updateTarget({ ...target, rttMs: await channel.measureRttMs() });
  }
  void transport.decideCompression();
  return channel;
}

/** Closes the channel and throws the reason, unless a compatible HELLO arrives in time. */
async function checkGreeting(
  channel: Channel,
  version: Promise<number>,
  timeoutMs: number,
): Promise<void> {
  const greeting = Promise.race([version, channel.closed]);
  if (!(await succeedsWithin(greeting, timeoutMs))) {
    channel.close(`no response within ${formatDuration(timeoutMs)}`);
  }

  const result = await greeting;
  if (result === PROTOCOL_VERSION) return;
  if (typeof result === 'string') throw new Error(result);
  channel.close(
    `its dshexec uses protocol version ${result}, but the local dsh uses ${PROTOCOL_VERSION}; ` +
      'install the same dsh version on both nodes',
  );
  throw new IncompatibleRunnerError(await channel.closed);
}

interface NewChannel {
  readonly channel: Channel;
  /** Resolves when the runner's HELLO arrives. */
  readonly version: Promise<number>;
}

function createChannel(transport: Transport, idleLeaseMs: number): NewChannel {
  let rttMs = 0;
  let isClosed = false;
  const { promise: version, resolve: onHello } = Promise.withResolvers<number>();

  /** Routes a frame from the runner. Job number 0 marks frames about the channel itself. */
  function onFrame(number: number, frame: Frame): void {
    connection.recordFrame(frame);
    if (number === 0 && frame.type === 'hello') onHello(frame.version);
    if (number === 0 && frame.type === 'stopping') connection.retire();
    jobs.receive(number, frame);
  }

  function close(reason?: string): void {
    isClosed = true;
    transport.stop(reason);
  }

  // Unless the runner has violated the protocol, the transport knows the reason best.
  const link = createFrameLink(transport.socket, transport.socket, { onFrame, onClose: close });
  link.send(0, { type: 'hello', version: PROTOCOL_VERSION, capabilities: 0 });
  const connection = monitorConnection(transport, (frame) => link.send(0, frame), idleLeaseMs);
  const jobs = createChannelJobs(connection, link);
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
    jobCount: jobs.count,
    start(command, leaseMs, handlers) {
      if (isClosed) return undefined;
      return jobs.start(command, leaseMs, handlers);
    },
    close,
  };
  return { channel, version };
}
