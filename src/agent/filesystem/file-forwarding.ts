/**
 * Starts and manages file forwarding, which makes the caller's files available to commands on nodes
 * that do not share those files.
 *
 * For each such node, `dsh-files serve` runs locally (`file-server-process.ts`) and `dsh-files
 * mount` runs remotely, connected by a stream of the channel's transport. That pair is a _session_. Commands join the
 * mount namespace that `dsh-files mount` creates.
 *
 * The agent drives the file server with _control commands_, which are listed in
 * native/fs/serve/control.c. `export PATH` grants the remote node access to a directory, and
 * `unexport PATH` revokes that access. `mount SOURCE PATH` mounts a path in the namespace. `sync`
 * waits until the remote node has processed all cache invalidations so far.
 */
import { setMaxListeners } from 'node:events';
import { findNativeProgram } from '../../system/native-programs.ts';
import type { Channel } from '../transport/channel.ts';
import { type FileEvent, startFileServer } from './file-server-process.ts';
import type { CommandContext } from './command-grants.ts';
import { awaitFence, createFencer, type Fence, type Fencer, isFenceEvent } from './fence.ts';
import { createRuleFinder, type CommandRules, type RuleFinder } from './export-policy.ts';
import { createSessionRules, type SessionRules } from './session-rules.ts';
import { isWithin } from './mount-table.ts';
import type { CommandFiles } from '../relay.ts';
import { isShared, type FilesystemSharing } from './shared-filesystems.ts';
import {
  getMountSource,
  listUnobservedDirectories,
  planMounts,
  type MountPlan,
  type MountOptions,
} from './mount-plan.ts';
import {
  createPrefetcher,
  createPrefetchProfiles,
  type Prefetcher,
  type PrefetchProfile,
} from './prefetch-profiles.ts';
import { createNamespaceUsers, type NamespaceUsers } from './namespace-users.ts';

/** The agent's file forwarding sessions on all nodes. A session ends with its channel. */
export interface FileForwarding {
  /**
   * Prepares the mount namespace for a command on the channel's node, starting file forwarding if
   * necessary. Rejects with the reason if that fails.
   */
  forward(
    sharing: FilesystemSharing,
    options: ForwardingOptions,
    channel: Channel,
  ): Promise<CommandFiles>;
}

/** The parts of a request that determine its mount namespace and its export policy. */
export interface ForwardingOptions extends MountOptions {
  /** The paths given with --allow. */
  readonly allowedPaths: readonly string[];
  readonly context: CommandContext;
  /** The files to add to the command's prefetch profile. */
  readonly likelyPaths: readonly string[];
  /** The process without which the command must not change files, or 0. */
  readonly clientPid: number;
  /** Whether the file server records what the command changes, for a rollback. */
  readonly hasJournal: boolean;
  readonly isRecipe: boolean;
}

interface SessionOptions extends ForwardingOptions {
  /** Whether the journals must reflect that a command has entered a directory that is not forwarded. */
  readonly watchesMounts: boolean;
}

/**
 * The longest wait before retrying a session that failed to start, for example because the node's
 * kernel lacks FUSE. The delay applies per channel, so a new channel to the same node tries again
 * at once.
 */
const RETRY_AFTER_MS = 60_000;
/** The wait is this multiple of the failed attempt's duration, so that a fix takes effect soon. */
const RETRY_FACTOR = 10;
/** More than a mount takes. */
const MOUNT_ROUND_TRIPS = 40;

/**
 * Creates the manager, which starts sessions on demand.
 *
 * @param timeoutMs How long a node may take to mount the remote filesystem.
 */
export function createFileForwarding(timeoutMs: number): FileForwarding {
  const sessionsByChannel = new Map<Channel, Map<string, Promise<Session>>>();
  let findRules: RuleFinder | undefined;
  const findProfile = createPrefetchProfiles();

  function getSessions(channel: Channel): Map<string, Promise<Session>> {
    const existing = sessionsByChannel.get(channel);
    if (existing) return existing;
    const created = new Map<string, Promise<Session>>();
    sessionsByChannel.set(channel, created);
    void channel.closed.then(() => sessionsByChannel.delete(channel));
    return created;
  }

  /**
   * Returns the session for a command, starting one if necessary. Commands on one channel share a
   * session if they have the same --node-system, --node-dir and --allow settings.
   * Watching a mount makes its first use wait for the local node, so that gets a session of its own.
   * So do recipe commands, whose system directories are mounted differently (decision 49).
   */
  function getOrStartSession(options: SessionOptions, channel: Channel): Promise<Session> {
    const channelSessions = getSessions(channel);
    const key = JSON.stringify([
      options.usesNodeSystem,
      options.nodeDirectories,
      options.allowedPaths,
      options.watchesMounts,
      options.isRecipe,
    ]);
    const session = channelSessions.get(key) ?? startSession(options, channel, timeoutMs);
    if (channelSessions.has(key)) return session;
    channelSessions.set(key, session);
    const startMs = performance.now();
    const getRetryMs = () => Math.min(RETRY_AFTER_MS, RETRY_FACTOR * (performance.now() - startMs));
    session.then(
      // The next command starts a new session.
      ({ stopSignal }) => stopSignal.addEventListener('abort', () => channelSessions.delete(key)),
      // Cache the failure, because otherwise each of many commands would wait for the same error.
      () =>
        setTimeout(
          () => channelSessions.delete(key),
          channel.isConnected() ? getRetryMs() : 0,
        ).unref(),
    );
    return session;
  }

  return {
    async forward(sharing, options, channel) {
      findRules ??= createRuleFinder(options.home);
      const watchesMounts =
        options.hasJournal && listUnobservedDirectories(sharing, options).length > 0;
      const profile = findProfile(options.context);
      const [session, rules] = await Promise.all([
        getOrStartSession({ watchesMounts, ...options }, channel),
        findRules(options.context, options.allowedPaths, sharing),
        profile.record(options.likelyPaths, []),
      ]);
      return joinSession(session, sharing, options, { rules, profile });
    },
  };
}

/**
 * Registers a command with the session, and grants the remote node access to the command's working
 * directory.
 */
async function joinSession(
  session: Session,
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  { rules, profile }: { rules: CommandRules; profile: PrefetchProfile },
): Promise<CommandFiles> {
  const { listeners, runControlCommand } = session;
  const { directory, home } = options;
  const commandId = session.nextCommandId();
  const withdrawRules = session.applyRules(rules);
  let needsExport = false;
  let syncPoint: string;
  const namespaceUser = session.users.add(() => {
    withdrawRules();
    // Ignore a failure: the session may have stopped, which also revokes the export.
    if (needsExport) runControlCommand(`unexport ${directory}`).catch(() => {});
  });
  let hasBackgroundProcesses = false;
  let ending: Promise<void> | undefined;
  const events = collectEvents(session, commandId);
  const fencer = createFencer(session, commandId, () => hasBackgroundProcesses);

  function end(): Promise<void> {
    // Both go out at once, so that the file server responds to them together.
    ending ??= Promise.all([
      runControlCommand(`end ${commandId}${hasBackgroundProcesses ? ' now' : ''}`),
      namespaceUser.release(),
    ])
      .then(() => profile.record(events.usedPaths, options.context.argv))
      .finally(() => listeners.delete(commandId));
    return ending;
  }

  try {
    // `begin` comes first, because until then the file server refuses the lookups of a mount.
    runControlCommand(
      `begin ${commandId} ${options.clientPid}${options.hasJournal ? ' journal' : ''}`,
    ).catch(() => {});
    session.prefetch(profile, sharing, options);
    const plan = await session.applyMountPlan(sharing);
    needsExport = !isWithin(directory, home) && getMountSource(plan, directory) === 'caller';
    // The command must see all local changes that were made before it was invoked.
    [, syncPoint] = await Promise.all([
      needsExport && runControlCommand(`export ${directory}`),
      session.send('sync-point'),
    ]);
  } catch (error) {
    end().catch(() => {});
    throw error;
  }
  return {
    launchParameters: {
      namespacePid: session.namespacePid,
      commandId,
      syncPoint: Number(syncPoint) || undefined,
      mountGeneration: sharing.mountGeneration,
    },
    hasLocalTimestamps: !isShared(sharing, directory),
    stopSignal: session.stopSignal,
    ...(options.isRecipe && { refusalSignal: events.refusal.signal }),
    flushInvalidations: () => runControlCommand('sync'),
    subscribe: (listener) => void (events.onOther = listener),
    fence: (timeoutMs) => fenceCommand(fencer, events, ending, timeoutMs),
    retain() {
      hasBackgroundProcesses = true;
      return namespaceUser.retain();
    },
    release(isRunning) {
      if (isRunning || fencer.isDraining) fencer.send().catch(() => {});
      end().catch(() => {});
    },
    close: end,
  };
}

async function fenceCommand(
  fencer: Fencer,
  events: CommandEvents,
  ending: Promise<void> | undefined,
  timeoutMs: number | undefined,
): Promise<Fence> {
  // The file server fences a refused command itself, and reports the journal at its end.
  const response = events.refusal.signal.aborted ? ending?.then(() => '') : undefined;
  if (!response) await fencer.drain();
  return awaitFence(response ?? fencer.send(), events.ofFence, timeoutMs);
}

/** A command's events, sorted by who needs them. */
interface CommandEvents {
  readonly usedPaths: string[];
  readonly ofFence: FileEvent[];
  readonly refusal: AbortController;
  onOther?: (event: FileEvent) => void;
}

function collectEvents({ listeners }: Session, commandId: number): CommandEvents {
  const events: CommandEvents = { usedPaths: [], ofFence: [], refusal: new AbortController() };
  listeners.set(commandId, (event) => {
    if (event.kind === 'used') events.usedPaths.push(event.message);
    else if (event.kind === 'refused') events.refusal.abort(event.message);
    else if (isFenceEvent(event)) events.ofFence.push(event);
    else events.onOther?.(event);
  });
  return events;
}

/** One file server, and the mount namespace that it serves on a remote node. */
interface Session extends Pick<Channel, 'getRttMs'> {
  /** The ID of the remote process that holds the mount namespace. */
  readonly namespacePid: number;
  /** The commands and background processes that use the mount namespace. */
  readonly users: NamespaceUsers;
  /** The functions that receive the events of each running command, by command ID. */
  readonly listeners: Map<number, (event: FileEvent) => void>;
  /** Adds a command's rules to the export policy. */
  readonly applyRules: SessionRules;
  /** Aborted when the file server exits. Other sessions on the channel are not affected. */
  readonly stopSignal: AbortSignal;
  /** Returns the ID for a new command. */
  nextCommandId(): number;
  /** Sends a control command. Resolves with its error message, and rejects if the server has exited. */
  send(command: string): Promise<string>;
  /** Runs a control command on the file server. Rejects with the reason if it fails. */
  runControlCommand(command: string): Promise<void>;
  /**
   * Updates the namespace's mounts to match `sharing`, so that shared filesystems are used directly
   * and the rest is forwarded.
   */
  applyMountPlan(sharing: FilesystemSharing): Promise<MountPlan>;
  readonly prefetch: Prefetcher;
}

async function startSession(
  options: SessionOptions,
  channel: Channel,
  timeoutMs: number,
): Promise<Session> {
  const program = findNativeProgram('dsh-files');
  const groups = new Set([process.getgid!(), ...process.getgroups!()]);
  const mode = options.isRecipe ? ['--recipes'] : [];
  const streamArgv = channel.getStreamArgv(
    ['--files', process.getuid!(), [...groups].join(','), ...mode].join(' '),
  );
  const server = await startFileServer(
    [program, 'serve', ...mode, options.home, ...streamArgv],
    timeoutMs + MOUNT_ROUND_TRIPS * Math.floor(channel.getRttMs()),
  );
  const stopped = new AbortController();
  // Each running command adds a listener.
  setMaxListeners(0, stopped.signal);
  server.exited.catch((error: Error) => stopped.abort(`file forwarding stopped: ${error.message}`));

  async function runControlCommand(command: string): Promise<void> {
    const reason = await server.send(command);
    if (reason !== '') throw new Error(`cannot mount the remote filesystem: ${command}: ${reason}`);
  }

  let applied: { sharing: FilesystemSharing; plan: MountPlan; done: Promise<unknown> } | undefined;
  let lastCommandId = 0;
  try {
    await runControlCommand(`export ${options.home}`);
    if (options.usesNodeSystem) await runControlCommand('mount node-system');
  } catch (error) {
    server.stop();
    throw error;
  }
  return {
    namespacePid: Number(server.namespacePid),
    users: createNamespaceUsers({
      isInUse: async () => /busy/i.test(await server.send('check-unused').catch(() => '')),
      // Tell the file server to close its file descriptors, because open descriptors prevent the
      // local node's filesystems from being unmounted.
      onIdle: (hasBackgroundProcesses) =>
        runControlCommand(hasBackgroundProcesses ? 'release' : 'release all').catch(() => {}),
    }),
    // A failure means that the session has stopped, which the command's other steps report.
    applyRules: createSessionRules((command) => void server.send(command).catch(() => {})),
    send: server.send,
    getRttMs: channel.getRttMs,
    stopSignal: stopped.signal,
    listeners: server.listeners,
    nextCommandId: () => (lastCommandId += 1),
    runControlCommand,
    prefetch: createPrefetcher(server.post),
    async applyMountPlan(sharing) {
      if (applied?.sharing !== sharing) {
        const plan = planMounts(sharing, options);
        const removed = [...(applied?.plan.keys() ?? [])].filter((path) => !plan.has(path));
        const watched = options.watchesMounts ? listUnobservedDirectories(sharing, options) : [];
        const commands = [
          ...removed.map((path) => `mount caller ${path}`),
          ...[...plan].map(([path, source]) => {
            const isWatched = source === 'node' && watched.some((each) => isWithin(each, path));
            return `mount ${isWatched ? 'watched' : source} ${path}`;
          }),
        ];
        const mounted = Promise.all(commands.map(runControlCommand));
        const done = mounted.then(() =>
          options.watchesMounts ? runControlCommand('watch-mounts') : undefined,
        );
        applied = { sharing, plan, done };
      }
      const { plan, done } = applied;
      await done;
      return plan;
    },
  };
}
