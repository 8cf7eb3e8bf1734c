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
export class Attempt {
  readonly prepared: PreparedNode;
  readonly #invocation: Invocation;
  readonly #reservation: ReservationHandle;
  readonly #dispatch: (event: CommandEvent) => void;
  readonly #hints: readonly string[];
  #job: RemoteJob | undefined;
  #journal: Journal | undefined;
  #isReleased = false;

  /** Creates an attempt that has not been launched. It owns the files of `prepared`. */
  constructor(
    invocation: Invocation,
    prepared: PreparedNode,
    reservation: ReservationHandle,
    dispatch: (event: CommandEvent) => void,
  ) {
    this.prepared = prepared;
    this.#invocation = invocation;
    this.#reservation = reservation;
    this.#dispatch = dispatch;
    this.#hints = watchFiles(invocation, prepared.files, (event) => this.#emit(event));
  }

  launch(): void {
    this.#job = relayCommand(this.#invocation, this.prepared, this.#reservation, (event) =>
      this.#emit(event),
    );
    if (!this.#job) {
      this.#emit({ type: 'start-failed', kind: 'unreachable', reason: 'the connection was lost' });
      return;
    }

    for (const frame of this.#invocation.replay.frames) {
      this.send(frame);
      if (frame.type === 'signal') this.#emit(frame);
    }
  }

  /** Sends a client's frame to the command. Returns false if the command is not running. */
  send(frame: Frame): boolean {
    if (!this.#job) return false;
    this.#job.send(frame);
    this.#invocation.replay.onSent(frame);
    return true;
  }

  probe(signal: number, timeoutMs: number): void {
    void this.prepared.channel.probe(timeoutMs).then((isUp) => {
      if (!isUp) this.#emit({ type: 'probe-failed', signal });
    });
  }

  kill(): void {
    void this.#job?.abandon();
    this.#job = undefined;
  }

  async fence(timeoutMs: number): Promise<CommandEvent> {
    const fence = await this.prepared.files.fence?.(timeoutMs);
    this.#journal = fence?.journal;
    return { type: 'fenced', fence };
  }

  closeFiles(): Promise<CommandEvent> {
    return this.prepared.files.close!().then(
      () => ({ type: 'closed', hints: this.#hints }),
      (error: Error) => ({ type: 'close-failed', reason: error.message }),
    );
  }

  rollBack(): Promise<CommandEvent> {
    return undoRun(this.#invocation, this.#journal!).then(
      () => ({ type: 'rolled-back' }),
      (error: Error) => ({ type: 'rollback-failed', reason: error.message }),
    );
  }

  /** Afterwards, the attempt dispatches no events, which would be taken for those of the next one. */
  release(): void {
    if (this.#isReleased) return;
    this.#isReleased = true;
    const isRunning = this.#job !== undefined;
    this.kill();
    this.prepared.files.release?.(isRunning);
  }

  #emit(event: CommandEvent): void {
    if (event.type === 'ended' || event.type === 'connection-lost') this.#job = undefined;
    if (!this.#isReleased) this.#dispatch(event);
  }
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
