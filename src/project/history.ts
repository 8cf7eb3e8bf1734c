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
  /**
   * What the transfers have done to the local file. Only one that they have `created` may be removed
   * again. One that has merely `matched` is still the user's, and must not be overwritten. `none`
   * means that the node has only touched a file that was sent to it.
   */
  readonly effect: 'created' | 'replaced' | 'matched' | 'none';
  /** The version of a local file that has `matched`. */
  readonly localVersion?: string | undefined;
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
  const versions = new Map([...history.sent, ...present].map((each) => [each.name, each.version]));
  const bases = [...history.sent, ...present.filter(({ effect }) => effect !== 'matched')];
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
    removals: present
      .filter((each) => each.effect === 'created' && isRemoved(each))
      .map(({ name }) => name),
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

/**
 * Returns one source's deliveries as they are once another source has performed `steps` in the same
 * target. A file that the other creates is no edited copy of this one's. A file that both have
 * delivered may be the only copy of either result, so neither may change it.
 */
export function applyForeignSteps<Each extends Delivery>(
  deliveries: readonly Each[],
  steps: readonly InstallStep[],
): Each[] {
  const files = steps.filter(({ entry }) => entry.kind !== 'directory');
  const stepsByName = new Map(files.map((step) => [step.entry.name, step]));
  return deliveries.flatMap((delivery) => {
    const step = stepsByName.get(delivery.name);
    if (step?.action === 'install' && step.isNew) return [];
    if (step?.action !== 'match' || step.digest !== delivery.digest) return [delivery];
    return [{ ...delivery, effect: 'matched', localVersion: step.localVersion }];
  });
}

/** Returns the sent files that a transfer has replaced, and that the node has since removed. */
export function listReplacedAndRemoved(
  entries: readonly Entry[],
  { delivered }: TransferHistory,
): string[] {
  const names = new Set(entries.map(({ name }) => name));
  return delivered
    .filter(({ name, effect }) => effect === 'replaced' && !names.has(name))
    .map(({ name }) => name);
}

function toDelivery(step: InstallStep, previous: Delivery | undefined): Delivery | undefined {
  if (!('digest' in step)) return undefined;
  const transfer = { name: step.entry.name, version: step.entry.version, digest: step.digest };
  if (step.action === 'match') {
    return { ...transfer, effect: 'matched', localVersion: step.localVersion };
  }
  if (step.action === 'record') {
    const isInstalled = previous?.digest === step.digest && previous.effect !== 'matched';
    return { ...transfer, effect: isInstalled ? previous.effect : 'none' };
  }
  const isCreated = step.isNew || previous?.effect === 'created';
  return { ...transfer, effect: isCreated ? 'created' : 'replaced' };
}

/** A result whose local copy has gone is transferred again, because the node has the only one. */
function isPresent(target: string, { name, digest, effect, localVersion }: Delivery): boolean {
  if (effect === 'none') return true;
  const local = orUndefined(() => readEntry(target, name), ignoreInaccessible);
  if (!local || (local.kind === 'directory') !== (digest === DIRECTORY_DIGEST)) return false;
  return effect !== 'matched' || local.version === localVersion;
}

function readLocalDigest(target: string, name: string): string | undefined {
  const entry = orUndefined(() => readEntry(target, name), ignoreInaccessible);
  return entry && orUndefined(() => readDigest(target, entry), ignoreInaccessible);
}
