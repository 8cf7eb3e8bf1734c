/** Prepares a file forwarding session for one command, and gives the command its files. */
import type { LaunchParameters } from '../../../core/wire/command.ts';
import { getMountSource } from '../mounts/mount-plan.ts';
import { isShared, type FilesystemSharing } from '../mounts/shared-filesystems.ts';
import type { CommandFiles } from './command-files.ts';
import { type Participant, SessionCommand } from './session-command.ts';
import type { ForwardingOptions, Session } from './session.ts';
import { isWithin } from '../../../core/text/path.ts';

/**
 * Registers a command with the session, and grants the remote node access to the command's working
 * directory.
 */
export async function joinSession(
  session: Session,
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  participant: Participant,
): Promise<CommandFiles> {
  const command = new SessionCommand(session, sharing, options, participant);
  const { events, sockets } = command;
  const [fileParameters, socketParameters] = await Promise.all([
    beginCommand(session, sharing, options, command),
    sockets.getLaunchParameters(),
  ]).catch((error: unknown) => {
    command.end().catch(() => {});
    throw error;
  });

  return {
    launchParameters: { ...fileParameters, ...socketParameters },
    ...(await describeSession(session, command.id)),
    hasLocalTimestamps: !isShared(sharing, options.directory),
    ...(options.isRecipe && { refusalSignal: events.refusal.signal }),
    getSideEffect: () =>
      events.sideEffect ?? (fileParameters.reportsConnections ? undefined : 'unknown'),
    subscribe(listener) {
      events.onOther = listener;
    },
    fence: (timeoutMs) => command.fence(timeoutMs),
    watchConnections: sockets.watch,
    isTransferring: () => command.isDrainingSockets(),
    retain: () => command.retain(),
    release: (isRunning) => command.release(isRunning),
    close: () => command.end(),
  };
}

/** Announces the command to the file server, and prepares its mounts. */
async function beginCommand(
  session: Session,
  sharing: FilesystemSharing,
  options: ForwardingOptions,
  command: SessionCommand,
): Promise<LaunchParameters> {
  const { id: commandId, profile } = command;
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
  const exported = needsExport ? command.exportDirectory() : undefined;
  // The command must see all local changes that were made before it was invoked.
  const [, syncPoint] = await Promise.all([exported, session.send('sync-point')]);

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
    reportTraffic: () => session.runControlCommand(`report-traffic ${commandId}`),
    awaitWrites: (_, sequence) => session.send(`await-writes ${commandId} ${sequence}`),
  };
}
