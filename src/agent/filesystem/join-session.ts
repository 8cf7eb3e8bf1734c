/** Manages one command's use of a file forwarding session, from its grants to its fence. */
import type { FileEvent } from './file-server-process.ts';
import { awaitFence, createFencer, type Fence, type Fencer } from './fence.ts';
import type { CommandRules } from './export-policy.ts';
import { isWithin } from './mount-table.ts';
import type { CommandFiles } from '../relay.ts';
import { isShared, type FilesystemSharing } from './shared-filesystems.ts';
import { getMountSource } from './mount-plan.ts';
import type { PrefetchProfile } from './prefetch-profiles.ts';
import type { ForwardingOptions, Session } from './session.ts';

/**
 * Registers a command with the session, and grants the remote node access to the command's working
 * directory.
 */
export async function joinSession(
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
      namespacePid: Number(session.namespacePid),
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
    else if (event.kind === 'notice' || event.kind === 'failure') events.onOther?.(event);
    else events.ofFence.push(event);
  });
  return events;
}
