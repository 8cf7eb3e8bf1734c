/** Takes the steps that a node must not cause out of a plan. They are known only once the files have arrived. */
import { listAncestors } from '../files/names.ts';
import type { InstallPlan, Listings } from './install-plan.ts';
import { readLocalEntry } from '../files/listing.ts';
import { findRepositoryParts, REPOSITORY_REASON } from './repository-parts.ts';
import type { Staging } from './staging.ts';
import type { Target } from './target.ts';

/** Plans the steps, and plans again without those that must be refused, until there are none. */
export function planSafely(
  staging: Staging,
  target: Target,
  listings: Listings,
  makePlan: (listings: Listings) => InstallPlan,
): InstallPlan {
  const plan = makePlan(listings);
  const existsLocally = (name: string): boolean => readLocalEntry(target.path, name) !== undefined;
  const parts = findRepositoryParts(plan.steps, existsLocally);
  const found = new Map([
    ...parts.map((name) => [name, REPOSITORY_REASON] as const),
    ...(target.findRefusals?.(plan.steps, staging) ?? []),
  ]);
  if (found.size === 0) return plan;

  const refusals = new Map([...listings.refusals, ...found]);
  for (const { name } of listings.changes) {
    const refused = listAncestors(name).find((ancestor) => found.has(ancestor));
    if (refused !== undefined) refusals.set(name, found.get(refused)!);
  }
  return planSafely(staging, target, { ...listings, refusals }, makePlan);
}
