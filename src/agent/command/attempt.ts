/** Holds the remote job and the files of one attempt, and turns what happens to them into events. */
import { parseTraffic } from '../../core/command/traffic.ts';
import type { CommandEvent } from '../../core/command/transition.ts';
import type { Frame } from '../../core/wire/frame.ts';
import type { Journal } from '../filesystem/session/journal.ts';
import { logIfBug } from '../log.ts';
import type { ReservationHandle } from '../placement/daemon-connection.ts';
import { findFileUsers } from '../recipes/local-processes.ts';
import { rollBack } from '../recipes/rollback.ts';
import { succeedsWithin } from '../timeout.ts';
import type { RemoteJob } from '../transport/channel-jobs.ts';
import type { Invocation } from './invocation.ts';
import type { PreparedNode } from './prepare-node.ts';
import { type ReadyNode, relayCommand } from './relay-command.ts';

/**
 * The time limit for the traffic report. An outage may begin after a command has exited, and must
 * not hold back its status for the sake of `-v`.
 */
const TRAFFIC_REPORT_TIMEOUT_MS = 3000;

/** An attempt on a prepared node. Most methods perform the `CommandEffect` of their name. */
export class Attempt {
  readonly prepared: ReadyNode;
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
    prepared: ReadyNode,
    reservation: ReservationHandle,
    dispatch: (event: CommandEvent) => void,
  ) {
    this.prepared = prepared;
    this.#invocation = invocation;
    this.#reservation = reservation;
    this.#dispatch = dispatch;
    this.#hints = watchFiles(invocation, prepared, (event) => this.#emit(event));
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
    if (frame.type === 'data') {
      this.#invocation.traffic.addStreamBytes({ sentBytes: frame.bytes.length });
    }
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

  async closeFiles(hasSucceeded: boolean): Promise<CommandEvent> {
    const { files, channel } = this.prepared;
    if (this.#invocation.request.verbosity > 0 && files.reportTraffic && channel.isConnected()) {
      await succeedsWithin(files.reportTraffic(), TRAFFIC_REPORT_TIMEOUT_MS).catch(() => {});
    }
    return files.close!(hasSucceeded).then(
      () => ({ type: 'closed', hints: this.#hints }),
      (error: Error) => {
        logIfBug(error);
        return { type: 'close-failed', reason: error.message };
      },
    );
  }

  rollBack(): Promise<CommandEvent> {
    return undoRun(this.#invocation, this.#journal!).then(
      () => ({ type: 'rolled-back' }),
      (error: Error) => {
        logIfBug(error);
        return { type: 'rollback-failed', reason: error.message };
      },
    );
  }

  /**
   * Kills the job if it is still running, and releases the files. Afterwards, the attempt
   * dispatches no events, which would be taken for those of the next one.
   */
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
  { request, reply, notifier, traffic }: Invocation,
  { files, placement, channel }: PreparedNode,
  emit: (event: CommandEvent) => void,
): readonly string[] {
  const hints: string[] = [];
  files.subscribe?.(({ kind, message, unreadablePath }) => {
    if (kind === 'traffic') {
      traffic.addFileTraffic(parseTraffic(message));
      void traffic.explainDelay(placement.node, channel);
      return;
    }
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
