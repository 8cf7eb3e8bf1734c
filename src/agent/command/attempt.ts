/** Holds the remote job and the files of one attempt, and turns what happens to them into events. */
import type { CommandEvent } from '../../core/command/transition.ts';
import type { Frame } from '../../core/wire/frame.ts';
import type { CommandFiles } from '../filesystem/session/command-files.ts';
import type { Journal } from '../filesystem/session/journal.ts';
import type { ReservationHandle } from '../placement/daemon-connection.ts';
import { findFileUsers } from '../recipes/local-processes.ts';
import { rollBack } from '../recipes/rollback.ts';
import type { RemoteJob } from '../transport/channel-jobs.ts';
import type { Invocation } from './invocation.ts';
import type { PreparedNode } from './prepare-node.ts';
import { relayCommand } from './relay-command.ts';

/** An attempt on a prepared node. Most methods perform the `CommandEffect` of their name. */
export interface Attempt {
  readonly prepared: PreparedNode;
  launch(): void;
  /** Sends a client's frame to the command. Returns false if the command is not running. */
  send(frame: Frame): boolean;
  probe(signal: number, timeoutMs: number): void;
  kill(): void;
  fence(timeoutMs: number): Promise<CommandEvent>;
  closeFiles(): Promise<CommandEvent>;
  rollBack(): Promise<CommandEvent>;
  /** Afterwards, the attempt dispatches no events, which would be taken for those of the next one. */
  release(): void;
}

/** Creates an attempt that has not been launched. It owns the files of `prepared`. */
export function createAttempt(
  invocation: Invocation,
  prepared: PreparedNode,
  reservation: ReservationHandle,
  dispatch: (event: CommandEvent) => void,
): Attempt {
  const { channel, files } = prepared;
  const hints = watchFiles(invocation, files, emit);
  let job: RemoteJob | undefined;
  let journal: Journal | undefined;
  let isReleased = false;

  function emit(event: CommandEvent): void {
    if (event.type === 'ended' || event.type === 'connection-lost') job = undefined;
    if (!isReleased) dispatch(event);
  }

  return {
    prepared,
    launch() {
      job = relayCommand(invocation, prepared, reservation, emit);
      if (!job) {
        return emit({
          type: 'start-failed',
          kind: 'unreachable',
          reason: 'the connection was lost',
        });
      }
      for (const frame of invocation.replay.frames) {
        this.send(frame);
        if (frame.type === 'signal') emit(frame);
      }
    },
    send(frame) {
      if (!job) return false;
      job.send(frame);
      invocation.replay.onSent(frame);
      return true;
    },
    probe(signal, timeoutMs) {
      void channel.probe(timeoutMs).then((isUp) => isUp || emit({ type: 'probe-failed', signal }));
    },
    kill() {
      void job?.abandon();
      job = undefined;
    },
    async fence(timeoutMs) {
      const fence = await files.fence?.(timeoutMs);
      journal = fence?.journal;
      return { type: 'fenced', fence };
    },
    closeFiles: () =>
      files.close!().then(
        () => ({ type: 'closed', hints }),
        (error: Error) => ({ type: 'close-failed', reason: error.message }),
      ),
    rollBack: () =>
      undoRun(invocation, journal!).then(
        () => ({ type: 'rolled-back' }),
        (error: Error) => ({ type: 'rollback-failed', reason: error.message }),
      ),
    release() {
      if (isReleased) return;
      isReleased = true;
      const isRunning = job !== undefined;
      this.kill();
      files.release?.(isRunning);
    },
  };
}

/**
 * Shows the user what the file server reports about the command. Returns a list that collects the
 * notices which matter only if the command fails.
 */
function watchFiles(
  { request, reply, notifier }: Invocation,
  files: CommandFiles,
  emit: (event: CommandEvent) => void,
): readonly string[] {
  const hints: string[] = [];
  files.subscribe?.(({ kind, message, unreadablePath }) => {
    if (kind === 'failure') emit({ type: 'file-failed' });
    // ssh tries to read its keys even if ssh-agent has them.
    const isProbe = request.environment['SSH_AUTH_SOCK'] && unreadablePath?.includes('/.ssh/');
    if (isProbe) hints.push(message);
    else if (kind === 'advice') notifier.notifyOncePerBuild(message);
    else reply({ type: kind === 'failure' ? 'error' : 'notice', message });
  });
  return hints;
}

/** Restores a recipe command's files and output. Rejects with the reason if that is not safe. */
async function undoRun({ request, output }: Invocation, journal: Journal): Promise<void> {
  if (!journal.ok) throw new Error(journal.reason);
  const changes = journal.value;
  if (changes.created.length + changes.backups.length > 0) {
    await rollBack(changes, () => findFileUsers(request.clientPid));
  }
  await output?.restart();
}
