/** Compares a node's listing with what has been transferred so far, to find what is new. */
import { orUndefined } from '../core/result.ts';
import { ignoreInaccessible } from '../os/system-error.ts';
import type { InstallStep, Results } from './install-plan.ts';
import { DIRECTORY_DIGEST, type Entry, readDigest, readEntry } from './listing.ts';

/** A file's version on the node, and its digest, when both sides last had the same contents. */
export interface Transfer {
  readonly name: string;
  readonly version: string;
  readonly digest: string;
}

/** A version of a result that a target has received. */
export interface Delivery extends Transfer {
  /** Whether a transfer has created the local file, and so may remove it again. */
  readonly isCreated: boolean;
  /** Set while the file is being installed, because the process may be killed before or after that. */
  readonly isPending?: boolean;
}

/** What has been exchanged between one copy on a node and one local directory. */
export interface TransferHistory {
  readonly sent: readonly Transfer[];
  readonly delivered: readonly Delivery[];
}

/** Returns what `target` needs in order to catch up with the node's `entries`. `history` must be settled. */
export function findChanges(
  target: string,
  entries: readonly Entry[],
  history: TransferHistory,
): Pick<Results, 'changes' | 'removals' | 'baseDigests'> {
  const present = history.delivered.filter((each) => isPresent(target, each));
  const bases = [...history.sent, ...present];
  const versions = new Map(bases.map(({ name, version }) => [name, version]));
  const kinds = new Map(entries.map(({ name, kind }) => [name, kind]));

  function isRemoved({ name, digest }: Delivery): boolean {
    const kind = kinds.get(name);
    return kind === undefined || (kind === 'directory') !== (digest === DIRECTORY_DIGEST);
  }

  return {
    // An unreadable directory has the same version as a readable one.
    changes: entries.filter(
      ({ name, kind, version }) => kind === 'other' || versions.get(name) !== version,
    ),
    removals: present.filter((each) => each.isCreated && isRemoved(each)).map(({ name }) => name),
    baseDigests: new Map(bases.map(({ name, digest }) => [name, digest])),
  };
}

/** Resolves the pending deliveries. One whose contents have arrived supersedes the earlier one. */
export function settleHistory(
  target: string,
  { sent, delivered }: TransferHistory,
): TransferHistory {
  const settled = new Map<string, Delivery>();
  for (const { isPending, ...delivery } of delivered) {
    const { name, digest } = delivery;
    if (!isPending || readLocalDigest(target, name) === digest) settled.set(name, delivery);
  }
  return { sent, delivered: [...settled.values()] };
}

/** Returns the deliveries as they are once `steps` have been performed. */
export function applySteps(
  deliveries: readonly Delivery[],
  steps: readonly InstallStep[],
): Delivery[] {
  const result = new Map(deliveries.map((each) => [each.name, each]));
  for (const step of steps) {
    const { name } = step.entry;
    if (step.action === 'remove' || step.action === 'keep') result.delete(name);
    const delivery = toDelivery(step, result.get(name));
    if (delivery) result.set(name, delivery);
  }
  return [...result.values()];
}

function toDelivery(step: InstallStep, previous: Delivery | undefined): Delivery | undefined {
  if (!('digest' in step)) return undefined;
  const { entry, digest } = step;
  const wasCreated = previous?.isCreated ?? false;
  // If both sides have made the same change, the file is the user's as well.
  const isCreated =
    step.action === 'install'
      ? step.isNew || wasCreated
      : wasCreated && previous?.digest === digest;
  return { name: entry.name, version: entry.version, digest, isCreated };
}

/** Returns whether a result still has a local file. If not, the node has the only copy. */
function isPresent(target: string, { name, digest }: Delivery): boolean {
  const local = orUndefined(() => readEntry(target, name), ignoreInaccessible);
  return local !== undefined && (local.kind === 'directory') === (digest === DIRECTORY_DIGEST);
}

/** Returns the digest of a local file, or undefined if it is missing or unreadable. */
export function readLocalDigest(target: string, name: string): string | undefined {
  const entry = orUndefined(() => readEntry(target, name), ignoreInaccessible);
  return entry && orUndefined(() => readDigest(target, entry), ignoreInaccessible);
}
