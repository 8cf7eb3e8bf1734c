/**
 * Channels to remote nodes. A channel is one ssh connection to a runner, and multiplexes many jobs.
 * There is at most one channel per node; it is opened on first use and then reused.
 */
import { setMaxListeners } from 'node:events';
import { formatDuration } from '../../core/text/quantity.ts';
import { capabilities, type Frame, isFinalFrame, PROTOCOL_VERSION } from '../../core/wire/frame.ts';
import { createFrameLink } from './frame-link.ts';
import { createHeartbeatMonitor, HEARTBEAT_TIMEOUT_SECONDS } from './heartbeat.ts';
import { type Runner, type SshTarget, startRunner } from './ssh.ts';

/** The agent's pool of channels. */
export interface ChannelPool {
  /**
   * Resolves with a responsive channel to the target. Rejects with the reason why the node is
   * unreachable.
   */
  open(target: SshTarget): Promise<Channel>;
  /** Returns the number of open channels, and the total number of jobs running on them. */
  counts(): { readonly channels: number; readonly jobs: number };
  /**
   * Closes all channels, including those still being opened. Each runner then terminates its jobs.
   */
  close(): Promise<void>;
}

/** A connection to the runner on one node. */
export interface Channel {
  /** Resolves with a one-line reason when the channel has closed. */
  readonly closed: Promise<string>;
  /** Returns true if the runner sent a frame recently, or responds to a PING in time. */
  isResponsive(): Promise<boolean>;
  jobCount(): number;
  /**
   * Starts a job by sending its encoded command in a START frame. Returns undefined, having sent
   * nothing, if the channel is already closed.
   */
  start(command: Uint8Array, handlers: RemoteJobHandlers): RemoteJob | undefined;
  close(reason: string): void;
}

/** The functions that receive a job's frames, or learn that it is lost. */
export interface RemoteJobHandlers {
  /**
   * Called for each frame that the runner sends about the job. It is not called again after the
   * _final frame_, which reports the job's outcome. The frame's bytes are valid only during the
   * call.
   */
  onFrame(frame: Frame): void;
  /** Called if the channel is lost before a final frame arrives. */
  onDisconnect(reason: string): void;
}

/** A job that was started on a channel. */
export interface RemoteJob {
  send(frame: Frame): void;
  /** Makes the runner terminate the job. The handlers are not called again. */
  abandon(): void;
}

/**
 * Creates an empty channel pool.
 *
 * @param timeoutMs The longest time from starting ssh to receiving the runner's HELLO.
 */
export function createChannelPool(timeoutMs: number): ChannelPool {
  // Holds promises, so that concurrent jobs for one node share a connection attempt.
  const channelAttempts = new Map<string, Promise<Channel>>();
  const openChannels = new Set<Channel>();
  const shutdown = new AbortController();
  // Each channel adds a listener, and there is no limit on the number of channels.
  setMaxListeners(0, shutdown.signal);

  function evict(key: string, attempt: Promise<Channel>): void {
    if (channelAttempts.get(key) === attempt) channelAttempts.delete(key);
  }

  function startAttempt(key: string, target: SshTarget): Promise<Channel> {
    const attempt = openChannel(target, timeoutMs, shutdown.signal);
    channelAttempts.set(key, attempt);
    const whenClosed = attempt.then(async (channel) => {
      openChannels.add(channel);
      await channel.closed;
      openChannels.delete(channel);
    });
    // Ignore a failure, because `open` already rejects with it.
    void whenClosed.catch(() => {}).then(() => evict(key, attempt));
    return attempt;
  }

  return {
    async open(target) {
      const { remoteShell, destination, environment } = target;
      const key = JSON.stringify([remoteShell, destination, environment['DSH_EXEC']]);
      // The loop runs at most twice, because a newly opened channel has just received a frame and
      // so counts as responsive.
      for (;;) {
        const attempt = channelAttempts.get(key) ?? startAttempt(key, target);
        const channel = await attempt;
        if (await channel.isResponsive()) return channel;
        // The channel's jobs may still finish normally, so keep the channel open. ssh decides
        // whether the connection is lost.
        if (channel.jobCount() > 0) throw new Error('the existing connection is not responding');
        channel.close('the existing connection did not respond');
        evict(key, attempt);
      }
    },
    counts() {
      const jobs = [...openChannels].reduce((sum, channel) => sum + channel.jobCount(), 0);
      return { channels: openChannels.size, jobs };
    },
    async close() {
      shutdown.abort();
      await Promise.allSettled(
        [...channelAttempts.values()].map(async (attempt) => (await attempt).closed),
      );
    },
  };
}

/**
 * Opens a channel. On failure, stops ssh and rejects with the reason why the node is unreachable.
 */
async function openChannel(
  target: SshTarget,
  timeoutMs: number,
  shutdown: AbortSignal,
): Promise<Channel> {
  const runner = await startRunner(target);
  const stop = (): void => runner.stop('this dsh agent was stopped');
  const timer = setTimeout(
    () => runner.stop(`no response within ${formatDuration(timeoutMs)}`),
    timeoutMs,
  );
  shutdown.addEventListener('abort', stop);
  if (shutdown.aborted) stop();
  const failed = runner.exited.then((reason): never => {
    shutdown.removeEventListener('abort', stop);
    throw new Error(reason);
  });
  try {
    await Promise.race([runner.ready, failed]);
    const { channel, version } = createChannel(runner);
    const remoteVersion = await Promise.race([version, failed]);
    if (remoteVersion === PROTOCOL_VERSION) return channel;
    runner.stop(
      `its dshexec uses protocol version ${remoteVersion}, but the local dsh uses ${PROTOCOL_VERSION}; ` +
        'install the same dsh version on both nodes',
    );
    return await failed;
  } finally {
    clearTimeout(timer);
  }
}

/** Wraps a runner in a channel. `version` resolves when the runner's HELLO arrives. */
function createChannel(runner: Runner): { channel: Channel; version: Promise<number> } {
  /**
   * The running jobs, by their number on this channel. Number 0 marks frames about the channel
   * itself.
   */
  const jobs = new Map<number, RemoteJobHandlers>();
  let lastJobNumber = 0;
  let isClosed = false;
  let onHello: (version: number) => void;
  const version = new Promise<number>((resolve) => {
    onHello = resolve;
  });

  function onFrame(job: number, frame: Frame): void {
    heartbeat.recordActivity();
    if (job !== 0) {
      const handlers = jobs.get(job);
      if (isFinalFrame(frame)) jobs.delete(job);
      handlers?.onFrame(frame);
    } else if (frame.type === 'hello') onHello(frame.version);
    else if (frame.type === 'ping') link.send(0, { type: 'pong' });
  }

  function close(reason: string): void {
    isClosed = true;
    heartbeat.stop();
    runner.stop(reason);
  }

  const link = createFrameLink(runner.input, runner.output, { onFrame, onClose: close });
  const heartbeat = createHeartbeatMonitor({
    isBusy: () => jobs.size > 0,
    sendPing: () => link.send(0, { type: 'ping' }),
    onTimeout: () => close(`no response for ${formatDuration(HEARTBEAT_TIMEOUT_SECONDS * 1000)}`),
  });
  const hello = { version: PROTOCOL_VERSION, capabilities: capabilities.heartbeats };
  link.send(0, { type: 'hello', ...hello });
  runner.input.resume();

  const closed = runner.exited.then((reason) => {
    close(reason);
    const orphaned = [...jobs.values()];
    jobs.clear();
    for (const handlers of orphaned) handlers.onDisconnect(reason);
    return reason;
  });

  const channel: Channel = {
    closed,
    isResponsive: heartbeat.isResponsive,
    jobCount: () => jobs.size,
    start(command, handlers) {
      if (isClosed) return undefined;
      lastJobNumber += 1;
      const job = lastJobNumber;
      jobs.set(job, handlers);
      link.send(job, { type: 'start', fields: command });
      return {
        send: (frame) => link.send(job, frame),
        abandon() {
          if (jobs.delete(job)) link.send(job, { type: 'abandon' });
        },
      };
    },
    close,
  };
  return { channel, version };
}
