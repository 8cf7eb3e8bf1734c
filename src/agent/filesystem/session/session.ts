/**
 * Starts a file forwarding session: a local file server, and its mount on a remote node.
 *
 * The agent drives the file server with _control commands_, which are listed in
 * src/core/wire/file-server.ts. `export PATH` grants the remote node access to a directory, and
 * `unexport PATH` revokes that access. `mount SOURCE PATH` mounts a path in the namespace. `sync`
 * waits until the remote node has processed all cache invalidations so far.
 */
import { setMaxListeners } from 'node:events';
import type { ControlCommand } from '../../../core/wire/file-server.ts';
import { findNativeProgram } from '../../../os/native-programs.ts';
import { listNodePatterns } from '../../sockets/policy.ts';
import type { SocketCommand } from '../../sockets/request-context.ts';
import { type SocketForwarding, startSocketForwarding } from '../../sockets/socket-forwarding.ts';
import type { Channel } from '../../transport/channel.ts';
import { type FileServer, startFileServer } from './file-server-process.ts';
import type { CommandContext } from '../../../export-policy/command-grants.ts';
import { createSessionRules, type SessionRules } from './session-rules.ts';
import { listDriverCommands, readLibraryStamp } from '../mounts/gpu-driver.ts';
import type { FilesystemSharing } from '../mounts/shared-filesystems.ts';
import {
  listUnobservedDirectories,
  planMounts,
  type MountPlan,
  type MountOptions,
} from '../mounts/mount-plan.ts';
import { createPrefetcher, type Prefetcher } from './prefetch-profiles.ts';
import { createNamespaceUsers, type NamespaceUsers } from './namespace-users.ts';
import { isWithin } from '../../../core/text/path.ts';

/** The parts of a request that determine its mount namespace and its export policy. */
export interface ForwardingOptions extends MountOptions {
  /** The paths given with --allow. */
  readonly allowedPaths: readonly string[];
  /** The limit of the node's disk cache, unless it is the default. */
  readonly cacheSizeBytes?: number | undefined;
  readonly context: CommandContext;
  /** The files to prefetch besides the command's profile, if it compiles. */
  readonly likelyPaths: readonly string[] | undefined;
  /**
   * The `DEVICE INODE` of each regular file to which a standard output is redirected
   * (`requestFields.outputFiles`).
   */
  readonly outputFiles: readonly string[];
  /** The process without which the command must not change files, or 0. */
  readonly clientPid: number;
  /** Whether the file server records what the command changes, for a rollback. */
  readonly hasJournal: boolean;
  readonly isRecipe: boolean;
  readonly socketCommand: SocketCommand;
}

/** The options of the command that starts a session. */
export interface SessionOptions extends ForwardingOptions {
  /** Whether the journals must reflect that a command has entered a directory that is not forwarded. */
  readonly watchesMounts: boolean;
  readonly sharing: FilesystemSharing;
}

/** One file server, and the mount namespace that it serves on a remote node. */
export interface Session extends FileServer {
  /** Registers a command as a user of the mount namespace. */
  readonly addUser: NamespaceUsers;
  /** Asks the node whether any process uses the mount namespace. Never rejects. */
  isInUse(): Promise<boolean>;
  /** Adds a command's rules to the export policy. */
  readonly applyRules: SessionRules;
  /**
   * A signal that is aborted when the file server exits. Other sessions on the channel are not
   * affected.
   */
  readonly stopSignal: AbortSignal;
  /** Returns the ID for a new command. */
  nextCommandId(): number;
  /** Runs a control command on the file server. Rejects with the reason if it fails. */
  runControlCommand(command: ControlCommand): Promise<void>;
  /**
   * Updates the namespace's mounts to match `sharing`, so that shared filesystems are used directly
   * and the rest is forwarded.
   */
  applyMountPlan(sharing: FilesystemSharing): Promise<MountPlan>;
  readonly prefetch: Prefetcher;
  /** The session's socket forwarding. Undefined with `--localhost=node`, except in a build. */
  readonly sockets: SocketForwarding | undefined;
}

/** The round trips that are added to the time limit for a mount, which takes fewer. */
const MOUNT_ROUND_TRIPS = 40;

/** Starts a session. Rejects with the reason if the node has not mounted within about `timeoutMs`. */
export async function startSession(
  options: SessionOptions,
  channel: Channel,
  timeoutMs: number,
): Promise<Session> {
  const server = await mountOnNode(options, channel, timeoutMs);
  const stopSignal = abortOnExit(server);

  async function runControlCommand(command: ControlCommand): Promise<void> {
    const reason = await server.send(command);
    if (reason !== '') throw new Error(`cannot mount the remote filesystem: ${command}: ${reason}`);
  }

  let sockets: SocketForwarding | undefined;
  try {
    sockets = await forwardSockets(server, channel, options);
    await runControlCommand(`export ${options.home}`);
    if (options.usesNodeSystem) await runControlCommand('mount node-system');
    await Promise.all(listSetupCommands(options).map(runControlCommand));
  } catch (error) {
    server.stop();
    throw error;
  }

  let lastCommandId = 0;
  // A rejection means that the file server has exited.
  const isInUse = async () => (await server.send('check-unused').catch(() => '')) !== '';
  return {
    ...server,
    sockets,
    isInUse,
    addUser: createNamespaceUsers({
      isInUse,
      onIdle: () => runControlCommand('release').catch(() => {}),
    }),
    // A failure means that the session has stopped, which the command's other steps report.
    applyRules: createSessionRules((command) => void server.send(command).catch(() => {})),
    stopSignal,
    nextCommandId() {
      lastCommandId += 1;
      return lastCommandId;
    },
    runControlCommand,
    prefetch: createPrefetcher(server.post),
    applyMountPlan: createMountUpdater(runControlCommand, options),
  };
}

function mountOnNode(
  options: SessionOptions,
  channel: Channel,
  timeoutMs: number,
): Promise<FileServer> {
  const program = findNativeProgram('dsh-files');
  const groups = new Set([process.getgid!(), ...process.getgroups!()]);
  const mode = options.isRecipe ? ['--recipes'] : [];
  const streamArgv = channel.getStreamArgv(
    ['--files', process.getuid!(), [...groups].join(','), ...mode].join(' '),
  );
  return startFileServer(
    [program, 'serve', ...mode, options.home, ...streamArgv],
    timeoutMs + MOUNT_ROUND_TRIPS * Math.floor(channel.getRttMs()),
  );
}

function abortOnExit(server: FileServer): AbortSignal {
  const stopped = new AbortController();
  // Each running command adds a listener.
  setMaxListeners(0, stopped.signal);
  server.exited.catch((error: Error) => stopped.abort(`file forwarding stopped: ${error.message}`));
  return stopped.signal;
}

/** Starts socket forwarding, which ends with the file server. Does not wait for the node. */
async function forwardSockets(
  server: FileServer,
  channel: Channel,
  { socketCommand: { option, aliases }, sharing, nodeDirectories, isRecipe }: SessionOptions,
): Promise<SocketForwarding | undefined> {
  // A build needs to know in any case whether the broker can observe its connections.
  if (option.mode === 'node' && !isRecipe) return undefined;

  const directories = [...sharing.nodeDirectories, ...nodeDirectories];
  const sockets = await startSocketForwarding({
    argv: channel.getStreamArgv(`--sockets ${Number(server.namespacePid)}`),
    awaitWrites: (commandId, sequence) => server.send(`await-writes ${commandId} ${sequence}`),
    nodePatterns: listNodePatterns(option, directories, aliases),
    flushInvalidations: () => server.send('sync'),
  });
  server.onBoundSocket(sockets.addBoundSocket);
  server.exited.catch(sockets.destroy);
  sockets.obstacle.catch(server.stop);
  return sockets;
}

function listSetupCommands(options: SessionOptions): ControlCommand[] {
  const { socketCommand, storage = [], cacheSizeBytes } = options;
  const commands = listAliasCommands(socketCommand);
  for (const { source, path } of storage) commands.push(`mount source ${source}/${path}`);
  if (cacheSizeBytes !== undefined) commands.push(`mount cache-size ${cacheSizeBytes}`);
  return commands;
}

function listAliasCommands({ aliases }: SocketCommand): ControlCommand[] {
  const commands = aliases.map(({ address, name }) => `mount alias ${address} ${name}` as const);
  return commands.length > 0 ? [...commands, 'mount node-file /etc/hosts'] : [];
}

/** The latest mount plan, and the inputs for which it is valid. */
interface AppliedPlan {
  readonly sharing: FilesystemSharing;
  readonly libraryStamp: number | undefined;
  readonly plan: MountPlan;
  readonly done: Promise<void>;
}

function createMountUpdater(
  run: Session['runControlCommand'],
  options: SessionOptions,
): Session['applyMountPlan'] {
  let applied: AppliedPlan | undefined;
  return async (sharing) => {
    const libraryStamp = readLibraryStamp(sharing.driverFiles);
    // A --node-dir may have been created on the node, or have lost its mount along with its parent.
    if (options.storage || applied?.sharing !== sharing || applied.libraryStamp !== libraryStamp) {
      const plan = planMounts(sharing, options);
      const done = applyMounts(run, { ...options, sharing }, plan, applied?.plan);
      applied = { sharing, libraryStamp, plan, done };
    }

    const { plan, done } = applied;
    await done;
    return plan;
  };
}

async function applyMounts(
  run: Session['runControlCommand'],
  options: SessionOptions,
  plan: MountPlan,
  previousPlan: MountPlan = new Map(),
): Promise<void> {
  const { sharing, watchesMounts, usesNodeSystem } = options;
  const removed = [...previousPlan.keys()].filter((path) => !plan.has(path));
  const watched = watchesMounts ? listUnobservedDirectories(sharing, options) : [];
  const commands = [
    ...removed.map((path) => `mount caller ${path}` as const),
    ...[...plan].map(([path, source]) => {
      const isWatched = source === 'node' && watched.some((each) => isWithin(each, path));
      return `mount ${isWatched ? 'watched' : source} ${path}` as const;
    }),
  ];

  const runAll = (all: readonly ControlCommand[]) => Promise.all(all.map(run));
  const driverFiles = usesNodeSystem ? new Map<string, string>() : sharing.driverFiles;
  await Promise.all([runAll(commands), listDriverCommands(driverFiles).then(runAll)]);
  if (watchesMounts) await run('watch-mounts');
}
