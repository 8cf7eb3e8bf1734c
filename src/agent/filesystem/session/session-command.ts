/** Manages one command's use of a file forwarding session, from its grants to its fence. */
import type { Fence } from '../../../core/command/fence.ts';
import type { CommandRules } from '../../../export-policy/export-policy.ts';
import { type CommandSockets, joinSockets } from '../../sockets/command-sockets.ts';
import type { FilesystemSharing } from '../mounts/shared-filesystems.ts';
import { type CollectedEvents, collectEvents } from './command-events.ts';
import { awaitFence } from './fence.ts';
import type { Changes } from './journal.ts';
import type { NamespaceUser } from './namespace-users.ts';
import type { PrefetchProfile } from './prefetch-profiles.ts';
import type { ForwardingOptions, Session } from './session.ts';
import { useWorkingDisk } from './working-disks.ts';

/** What a command brings to a session, besides its options. */
export interface Participant {
  readonly rules: CommandRules;
  readonly profile: PrefetchProfile;
  /** Called once the command and its background processes have finished with the session. */
  readonly onLeave: () => void;
}

/** A command that is registered with a session. `CommandFiles` documents the methods that both have. */
export class SessionCommand {
  readonly id: number;
  readonly profile: PrefetchProfile;
  readonly events: CollectedEvents;
  readonly sockets: CommandSockets;

  readonly #session: Session;
  readonly #options: ForwardingOptions;
  readonly #leaveDisk: (() => Promise<void>) | undefined;
  readonly #namespaceUser: NamespaceUser;
  #isDirectoryExported = false;
  #hasBackgroundProcesses = false;
  #fencing: Promise<string> | undefined;
  #ending: Promise<void> | undefined;

  constructor(
    session: Session,
    sharing: FilesystemSharing,
    options: ForwardingOptions,
    { rules, profile, onLeave }: Participant,
  ) {
    this.#session = session;
    this.#options = options;
    this.profile = profile;
    this.id = session.nextCommandId();

    const withdrawRules = session.applyRules(rules);
    this.#leaveDisk = useWorkingDisk(session, sharing, options);
    this.events = collectEvents(session, this.id, options.isRecipe);
    this.sockets = this.#joinSockets();
    this.#namespaceUser = session.addUser(() => {
      withdrawRules();
      this.sockets
        .close()
        .finally(() => this.#ending)
        .then(onLeave, onLeave);
      this.#unexportDirectory();
    });
  }

  /** Grants the node access to the working directory, until all the command's processes have exited. */
  exportDirectory(): Promise<void> {
    this.#isDirectoryExported = true;
    return this.#session.runControlCommand(`export ${this.#options.directory}`);
  }

  isDrainingSockets(): boolean {
    return !this.#hasBackgroundProcesses && this.sockets.isDraining();
  }

  async retain(): Promise<void> {
    this.#hasBackgroundProcesses = true;
    await this.#namespaceUser.retain();
    await this.sockets.watch();
  }

  fence(timeoutMs: number): Promise<Fence<Changes>> {
    const { refusal, ofFence } = this.events;
    // The file server fences a refused command itself, and reports the journal at its end.
    if (refusal.signal.aborted && this.#ending) {
      const response = this.#ending.then(() => '');
      return awaitFence(response, ofFence, timeoutMs);
    }
    return awaitFence(this.#sendFence(), ofFence, timeoutMs);
  }

  release(isRunning = false): void {
    // Such a command was canceled or lost, and may be about to run again.
    const isAbandoned = !this.#ending || this.sockets.isDraining();
    if (isAbandoned && !this.#hasBackgroundProcesses) this.sockets.reset();
    if (isRunning) this.#sendFence().catch(() => {});
    this.end().catch(() => {});
  }

  /**
   * Releases the files after the command has exited, as `CommandFiles.close` describes. Idempotent.
   */
  end(): Promise<void> {
    if (this.#ending) return this.#ending;

    // These go out at once, so that the file server responds to them together.
    const steps: Promise<void>[] = [];
    if (this.#leaveDisk) steps.push(this.#leaveDisk());
    steps.push(this.#sendEnd(), this.#namespaceUser.release());
    if (!this.#hasBackgroundProcesses) steps.push(this.sockets.close());
    this.#ending = Promise.all(steps)
      .then(() => this.profile.record(this.events.usedPaths, this.#options.context.argv))
      .finally(() => this.#session.listeners.delete(this.id));
    return this.#ending;
  }

  #joinSockets(): CommandSockets {
    const { socketCommand, hasJournal } = this.#options;
    const forwarding = socketCommand.option.mode === 'node' ? undefined : this.#session.sockets;
    const onConnection = (): void => {
      this.events.sideEffect = 'connected';
    };
    const getRefusal = () => (hasJournal && !this.#ending ? this.events.refusal : undefined);
    return joinSockets(forwarding, this.id, { ...socketCommand, onConnection }, getRefusal);
  }

  #unexportDirectory(): void {
    if (!this.#isDirectoryExported) return;
    // Ignore a failure: the session may have stopped, which also revokes the export.
    this.#session.runControlCommand(`unexport ${this.#options.directory}`).catch(() => {});
  }

  #sendFence(): Promise<string> {
    const suffix = this.#hasBackgroundProcesses ? ' keep' : '';
    this.#fencing ??= this.#session.send(`fence ${this.id}${suffix}`);
    return this.#fencing;
  }

  async #sendEnd(): Promise<void> {
    const suffix = this.#hasBackgroundProcesses ? ' now' : '';
    // Without a close, only a round trip makes the node send its batch of writes.
    if (this.#hasBackgroundProcesses && this.#options.isRecipe) {
      await this.#session.send('check-unused');
    }
    await this.#session.runControlCommand(`end ${this.id}${suffix}`);
  }
}
