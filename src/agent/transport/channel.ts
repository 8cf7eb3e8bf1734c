/**
 * The channels to other nodes. Each is one ssh with a runner at its far end, which runs many commands
 * at a time. There is at most one to each node, opened at first use and kept.
 */
import { setMaxListeners } from 'node:events';
import { formatDuration } from '../../core/text/quantity.ts';
import { capabilities, type Frame, isEndFrame, PROTOCOL_VERSION } from '../../core/wire/frame.ts';
import { createFrameLink } from './frame-link.ts';
import { createHeartbeat, SILENCE_SECONDS_MAX } from './heartbeat.ts';
import { type Runner, type SshTarget, startRunner } from './ssh.ts';

export interface Channels {
  /** Resolves with a channel that answers. Rejects with the reason why the node cannot be reached. */
  open(target: SshTarget): Promise<Channel>;
  /** Open channels, and the commands that run on them. */
  counts(): { readonly channels: number; readonly jobs: number };
  /** Ends all channels, also those still being opened; their runners end their jobs. */
  close(): Promise<void>;
}

export interface Channel {
  /** Resolves when the channel is gone, with one line that says why. */
  readonly ended: Promise<string>;
  /** True when the runner was heard just now, or answers a PING in time. */
  isAnswering(): Promise<boolean>;
  jobCount(): number;
  /** Sends START. Returns undefined if the channel was already gone, so nothing was sent. */
  start(command: Uint8Array, handlers: RemoteJobHandlers): RemoteJob | undefined;
  close(reason: string): void;
}

interface RemoteJobHandlers {
  /** The frame's bytes are valid during the call only. An end frame is the last. */
  onFrame(frame: Frame): void;
  /** The channel was lost before an end frame came. */
  onCut(reason: string): void;
}

export interface RemoteJob {
  send(frame: Frame): void;
  /** Tells the runner to end the command; the handlers are not called any more. Pairs with `start`. */
  abandon(): void;
}

/** @param timeoutMs from the start of ssh to the runner's HELLO. */
export function createChannels(timeoutMs: number): Channels {
  // Keeps the attempt, not the channel, so that commands for the same node share it.
  const attempts = new Map<string, Promise<Channel>>();
  const openChannels = new Set<Channel>();
  const ending = new AbortController();
  // Each channel adds one listener, so their number is not limited.
  setMaxListeners(0, ending.signal);

  function forget(key: string, attempt: Promise<Channel>): void {
    if (attempts.get(key) === attempt) attempts.delete(key);
  }

  function startAttempt(key: string, target: SshTarget): Promise<Channel> {
    const attempt = openChannel(target, timeoutMs, ending.signal);
    attempts.set(key, attempt);
    const followed = attempt.then(async (channel) => {
      openChannels.add(channel);
      await channel.ended;
      openChannels.delete(channel);
    });
    // `open` reports a failure to its caller.
    void followed.catch(() => {}).then(() => forget(key, attempt));
    return attempt;
  }

  return {
    async open(target) {
      const { remoteShell, destination, environment } = target;
      const key = JSON.stringify([remoteShell, destination, environment['DSH_EXEC']]);
      // Runs at most twice, since a channel that was just opened has just been heard.
      for (;;) {
        const attempt = attempts.get(key) ?? startAttempt(key, target);
        const channel = await attempt;
        if (await channel.isAnswering()) return channel;
        // Commands on it may still end normally, so only ssh decides whether the connection is
        // gone.
        if (channel.jobCount() > 0) throw new Error('the open connection to it does not answer');
        channel.close('the open connection to it did not answer');
        forget(key, attempt);
      }
    },
    counts() {
      const jobs = [...openChannels].reduce((sum, channel) => sum + channel.jobCount(), 0);
      return { channels: openChannels.size, jobs };
    },
    async close() {
      ending.abort();
      await Promise.allSettled(
        [...attempts.values()].map(async (attempt) => (await attempt).ended),
      );
    },
  };
}

/** Rejects with the reason why the node cannot be used; no process is left behind then. */
async function openChannel(
  target: SshTarget,
  timeoutMs: number,
  ending: AbortSignal,
): Promise<Channel> {
  const runner = await startRunner(target);
  const stop = (): void => runner.stop('this dsh agent was stopped');
  const timer = setTimeout(
    () => runner.stop(`it did not answer within ${formatDuration(timeoutMs)}`),
    timeoutMs,
  );
  ending.addEventListener('abort', stop);
  if (ending.aborted) stop();
  const failed = runner.ended.then((reason): never => {
    ending.removeEventListener('abort', stop);
    throw new Error(reason);
  });
  try {
    await Promise.race([runner.isReady, failed]);
    const { channel, version } = createChannel(runner);
    const theirs = await Promise.race([version, failed]);
    if (theirs === PROTOCOL_VERSION) return channel;
    runner.stop(
      `its dshexec speaks protocol ${theirs}, this dsh ${PROTOCOL_VERSION}: ` +
        'install the same version on both',
    );
    return await failed;
  } finally {
    clearTimeout(timer);
  }
}

/** `version` resolves when the runner's HELLO has come. */
function createChannel(runner: Runner): { channel: Channel; version: Promise<number> } {
  const jobs = new Map<number, RemoteJobHandlers>();
  let lastJob = 0;
  let isGone = false;
  let onHello: (version: number) => void;
  const version = new Promise<number>((resolve) => {
    onHello = resolve;
  });

  function onFrame(job: number, frame: Frame): void {
    heartbeat.heard();
    if (job !== 0) {
      const handlers = jobs.get(job);
      if (isEndFrame(frame)) jobs.delete(job);
      handlers?.onFrame(frame);
    } else if (frame.type === 'hello') onHello(frame.version);
    else if (frame.type === 'ping') link.send(0, { type: 'pong' });
  }

  function close(reason: string): void {
    isGone = true;
    heartbeat.stop();
    runner.stop(reason);
  }

  const link = createFrameLink(runner.input, runner.output, { onFrame, onClose: close });
  const heartbeat = createHeartbeat({
    isBusy: () => jobs.size > 0,
    sendPing: () => link.send(0, { type: 'ping' }),
    onSilence: () =>
      close(`nothing came from it for ${formatDuration(SILENCE_SECONDS_MAX * 1000)}`),
  });
  const hello = { version: PROTOCOL_VERSION, capabilities: capabilities.heartbeats };
  link.send(0, { type: 'hello', ...hello });
  runner.input.resume();

  const ended = runner.ended.then((reason) => {
    close(reason);
    const cut = [...jobs.values()];
    jobs.clear();
    for (const handlers of cut) handlers.onCut(reason);
    return reason;
  });

  const channel: Channel = {
    ended,
    isAnswering: heartbeat.isAnswering,
    jobCount: () => jobs.size,
    start(command, handlers) {
      if (isGone) return undefined;
      lastJob += 1;
      const job = lastJob;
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
