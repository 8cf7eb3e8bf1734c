/**
 * Creates the descriptors through which an agent's file servers share their work. They are described
 * in `native/fs/server`, by `operations/file-blocks.c` and `cache/watch-group.h`.
 */
import { closeSync, openSync } from 'node:fs';
import { orUndefined } from '../../../core/result.ts';
import { privatePaths, verifyPrivateDirectory } from '../../../installation/private-directory.ts';
import type { Addon } from '../../../os/addon.ts';

/** The descriptors that one file server inherits. */
export interface SharedDescriptors {
  /** The descriptors of the shared hashes and then of the watch group, as far as they exist. */
  readonly descriptors: readonly number[];
  /** Leaves the watch group. Call it once, when the server has exited or has failed to start. */
  release(hasCrashed: boolean): void;
}

interface Group {
  readonly descriptors: readonly number[];
  memberCount: number;
}

let hashes: readonly number[] | undefined;
/** The watch group that new servers join. */
let current: Group | undefined;

/** Returns the descriptors for a new file server. Without them, it works on its own. */
export function acquireSharedDescriptors(addon: Addon): SharedDescriptors {
  hashes ??= allOrNone([addon.createSharedMemory(), addon.createInotify()]);
  current ??= hashes && createGroup(addon);
  const group = current;
  if (!group) return { descriptors: hashes ?? [], release() {} };

  group.memberCount += 1;
  return {
    descriptors: [...hashes!, ...group.descriptors],
    release(hasCrashed) {
      group.memberCount -= 1;
      // The watches of a member that has crashed go only with its group.
      if (current === group && (hasCrashed || group.memberCount === 0)) current = undefined;
      if (group.memberCount === 0) for (const each of group.descriptors) closeSync(each);
    },
  };
}

function createGroup(addon: Addon): Group | undefined {
  const descriptors = allOrNone([
    addon.createSharedMemory(),
    addon.createInotify(),
    addon.createEventfd(),
    openLedger(privatePaths.temporary()) ?? openLedger(privatePaths.runtime()),
  ]);
  return descriptors && { descriptors, memberCount: 0 };
}

/** Opens the ledger, as native/fs/server/runtime/ledger.c does. */
function openLedger(directory: string): number | undefined {
  if (!directory.startsWith('/')) return undefined;
  return orUndefined(() => openSync(verifyPrivateDirectory(directory, { create: true })!, 'r'));
}

function allOrNone(descriptors: readonly (number | undefined)[]): number[] | undefined {
  const opened = descriptors.filter((each) => each !== undefined);
  if (opened.length === descriptors.length) return opened;
  for (const each of opened) closeSync(each);
  return undefined;
}
