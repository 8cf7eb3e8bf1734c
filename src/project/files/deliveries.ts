/** Converts the lists of fetched files that the earliest records have in place of a base. */
import * as v from 'valibot';
import type { Infer } from '../../core/schema.ts';
import type { BaseUpdate } from './base.ts';

/** A version of a result that a local directory has received. */
export type Delivery = Infer<typeof deliverySchema>;

/** The schema of `Delivery`. */
export const deliverySchema = v.object({
  name: v.string(),
  /** The version on the node. */
  version: v.string(),
  digest: v.string(),
  /**
   * What the fetch has done to the local file. One that has `matched` was already there. `none`
   * means that the node has only touched a file that was sent to it.
   */
  effect: v.picklist(['created', 'replaced', 'matched', 'none']),
  /** Whether the fetch may have been killed before it installed the file. */
  isPending: v.optional(v.boolean()),
});

/** Returns the update that records a delivery in a base. */
export function recordDelivery({ name, version, digest, isPending }: Delivery): BaseUpdate {
  return isPending
    ? { type: 'begin', name, copy: { receiver: 'local', digest, remoteVersion: version } }
    : { type: 'agree', name, state: { digest, remoteVersion: version } };
}
