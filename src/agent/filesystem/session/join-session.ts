/** Manages one command's use of a file forwarding session, from its grants to its fence. */
import { explainDenial } from './denials.ts';
import type { Fence, SideEffect } from '../../../core/command/fence.ts';
import type { LaunchParameters } from '../../../core/wire/command.ts';
import type { FileEvent } from './file-server-process.ts';
import { awaitFence } from './fence.ts';
import type { CommandRules } from '../../../export-policy/export-policy.ts';
import { isWithin } from '../../../os/mounts/mount-table.ts';
import { type CommandSockets, joinSockets } from '../../sockets/command-sockets.ts';
import type { CommandFiles } from './command-files.ts';
import { isShared, type FilesystemSharing } from '../mounts/shared-filesystems.ts';
import { getMountSource } from '../mounts/mount-plan.ts';
import type { Changes } from './journal.ts';
import type { PrefetchProfile } from './prefetch-profiles.ts';
import type { ForwardingOptions, Session } from './session.ts';
import { useWorkingDisk } from './working-disks.ts';

interface Participant {
  readonly rules: CommandRules;
  readonly profile: PrefetchProfile;
  /** Called once the command and its background processes have finished with the session. */
  readonly onLeave: () => void;
}

/**
 * Registers a command with the session, and grants the remote node access to the command's working
 * directory.
 */
export async function joinSession(
  session: Session,
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  { rules, profile, onLeave }: Participant,
): Promise<CommandFiles> {
  const commandId = session.nextCommandId();
  const withdrawRules = session.applyRules(rules);
  const leaveDisk = useWorkingDisk(session, sharing, options);
  const directoryExport = createExport(session, options.directory);
  const events = collectEvents(session, commandId, options.isRecipe);
  const sockets = registerSockets(session, commandId, options, events, () => !ending);
  const namespaceUser = session.addUser(() => {
    withdrawRules();
    sockets
      .close()
      .finally(() => ending)
      .then(onLeave, onLeave);
    directoryExport.revoke();
  });
  let hasBackgroundProcesses = false;
  let ending: Promise<void> | undefined;
  let fencing: Promise<string> | undefined;
  const sendFence = () =>
    (fencing ??= session.send(`fence ${commandId}${hasBackgroundProcesses ? ' keep' : ''}`));

  function end(): Promise<void> {
    // These go out at once, so that the file server responds to them together.
    ending ??= Promise.all([
      leaveDisk?.(),
      sendEnd(session, commandId, hasBackgroundProcesses, options.isRecipe),
      namespaceUser.release(),
      hasBackgroundProcesses || sockets.close(),
    ])
      .then(() => profile.record(events.usedPaths, options.context.argv))
      .finally(() => session.listeners.delete(commandId));
    return ending;
  }

  const exportDirectory = directoryExport.grant;
  const [fileParameters, socketParameters] = await Promise.all([
    beginCommand(session, sharing, options, { commandId, profile, exportDirectory }),
    sockets.getLaunchParameters(),
  ]).catch((error: unknown) => {
    end().catch(() => {});
    throw error;
  });
  return {
    launchParameters: { ...fileParameters, ...socketParameters },
    ...(await describeSession(session, commandId)),
    hasLocalTimestamps: !isShared(sharing, options.directory),
    ...(options.isRecipe && { refusalSignal: events.refusal.signal }),
    getSideEffect: () =>
      events.sideEffect ?? (fileParameters.reportsConnections ? undefined : 'unknown'),
    subscribe: (listener) => void (events.onOther = listener),
    fence: (timeoutMs) => fenceCommand(sendFence, events, ending, timeoutMs),
    watchConnections: sockets.watch,
    isDrainingSockets: () => !hasBackgroundProcesses && sockets.isDraining(),
    async retain() {
      hasBackgroundProcesses = true;
      await namespaceUser.retain();
      await sockets.watch();
    },
    release(isRunning) {
      // The command was canceled or lost, and may be about to run again.
      if ((!ending || sockets.isDraining()) && !hasBackgroundProcesses) sockets.reset();
      if (isRunning) sendFence().catch(() => {});
      end().catch(() => {});
    },
    close: end,
  };
}

function createExport({ runControlCommand }: Session, directory: string) {
  let isGranted = false;
  return {
    grant(): Promise<void> {
      isGranted = true;
      return runControlCommand(`export ${directory}`);
    },
    revoke(): void {
      // Ignore a failure: the session may have stopped, which also revokes the export.
      if (isGranted) runControlCommand(`unexport ${directory}`).catch(() => {});
    },
  };
}

async function sendEnd(session: Session, id: number, hasOrphans: boolean, isRecipe: boolean) {
  // Without a close, only a round trip makes the node send its batch of writes.
  if (hasOrphans && isRecipe) await session.send('check-unused');
  await session.runControlCommand(`end ${id}${hasOrphans ? ' now' : ''}`);
}

function registerSockets(
  session: Session,
  commandId: number,
  { socketCommand, hasJournal }: ForwardingOptions,
  events: CommandEvents,
  isRunning: () => boolean,
): CommandSockets {
  const forwarding = socketCommand.option.mode === 'node' ? undefined : session.sockets;
  const onConnection = () => void (events.sideEffect = 'connected');
  const getRefusal = () => (hasJournal && isRunning() ? events.refusal : undefined);
  return joinSockets(forwarding, commandId, { ...socketCommand, onConnection }, getRefusal);
}

interface NewCommand {
  readonly commandId: number;
  readonly profile: PrefetchProfile;
  exportDirectory(): Promise<void>;
}

/** Announces the command to the file server, and prepares its mounts. */
async function beginCommand(
  session: Session,
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  { commandId, profile, exportDirectory }: NewCommand,
): Promise<LaunchParameters> {
  const { directory, home, clientPid, hasJournal } = options;
  // `begin` comes first, because until then the file server refuses the lookups of a mount.
  session
    .runControlCommand(`begin ${commandId} ${clientPid}${hasJournal ? ' journal' : ''}`)
    .catch(() => {});
  session.post(options.outputFiles.map((file) => `output ${commandId} ${file}` as const));
  session.prefetch(profile, sharing, options);
  if (options.likelyPaths) session.prefetch(options.likelyPaths, sharing, options);
  const plan = await session.applyMountPlan(sharing);
  const needsExport = !isWithin(directory, home) && getMountSource(plan, directory) === 'caller';
  // The command must see all local changes that were made before it was invoked.
  const [, syncPoint] = await Promise.all([
    needsExport && exportDirectory(),
    session.send('sync-point'),
  ]);
  return {
    namespacePid: Number(session.namespacePid),
    commandId,
    syncPoint: Number(syncPoint) || undefined,
    mountGeneration: sharing.mountGeneration,
    storageLocks: options.storage?.map(({ lock }) => lock) ?? [],
    hasCompilerDirectory: options.isRecipe || options.likelyPaths !== undefined,
    reportsConnections: options.isRecipe && (await session.sockets?.obstacle) === undefined,
  };
}

/** Returns the part of `CommandFiles` that does not depend on the command's progress. */
async function describeSession(
  session: Session,
  commandId: number,
): Promise<Partial<CommandFiles>> {
  return {
    hasSingleId: session.hasSingleId,
    obstacle: await session.sockets?.obstacle,
    stopSignal: session.stopSignal,
    flushInvalidations: () => session.runControlCommand('sync'),
    awaitWrites: (_, sequence) => session.send(`await-writes ${commandId} ${sequence}`),
  };
}

function fenceCommand(
  sendFence: () => Promise<string>,
  events: CommandEvents,
  ending: Promise<void> | undefined,
  timeoutMs: number,
): Promise<Fence<Changes>> {
  // The file server fences a refused command itself, and reports the journal at its end.
  const response = events.refusal.signal.aborted ? ending?.then(() => '') : undefined;
  return awaitFence(response ?? sendFence(), events.ofFence, timeoutMs);
}

/** A command's events, sorted by who needs them. */
interface CommandEvents {
  readonly usedPaths: string[];
  readonly ofFence: FileEvent[];
  readonly refusal: AbortController;
  sideEffect?: SideEffect;
  onOther?: (event: FileEvent) => void;
}

function collectEvents(
  { listeners }: Session,
  commandId: number,
  isRecipe: boolean,
): CommandEvents {
  const events: CommandEvents = { usedPaths: [], ofFence: [], refusal: new AbortController() };
  listeners.set(commandId, (event) => {
    if (event.kind === 'used') {
      events.usedPaths.push(event.message);
    } else if (event.kind === 'connected' || event.kind === 'locked') {
      events.sideEffect = event.kind;
    } else if (event.kind === 'refused') {
      events.refusal.abort(explainDenial(event.message, isRecipe).problem);
    } else if (event.kind === 'denied') {
      events.onOther?.(toDenialNotice(event, isRecipe));
    } else if (['notice', 'advice', 'failure'].includes(event.kind)) {
      events.onOther?.(event);
    } else {
      events.ofFence.push(event);
    }
  });
  return events;
}

function toDenialNotice({ message }: FileEvent, isRecipe: boolean): FileEvent {
  const { problem, fix, unreadablePath } = explainDenial(message, isRecipe);
  return { kind: 'notice', message: `${problem}; ${fix}`, unreadablePath };
}
