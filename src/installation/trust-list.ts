/** Stores the hosts that the user trusts. `src/ssh/trust.ts` decides what follows from that. */
import { mkdirSync, rmSync } from 'node:fs';
import { dirname } from 'node:path';
import * as v from 'valibot';
import type { Infer } from '../core/schema.ts';
import { acquireLock } from '../os/blocking-calls.ts';
import { getStateHome, HOME_TRUST_LIST } from './private-directory.ts';
import { defineRecordFormat } from './record-format.ts';

/** The user's list. */
export type TrustList = Infer<typeof listSchema>;

const hostsSchema = v.array(
  v.object({
    /** The destination, as the user has typed it. */
    destination: v.string(),
    /** What it has led to at that time (`ssh/host-identity.ts`). */
    identity: v.string(),
  }),
);

const listSchema = v.object({
  /** The hosts of `dshctl trust`. */
  hosts: hostsSchema,
  /** The nodes as `dshctl up` has reached them. An entry only limits the trust that a node has. */
  nodes: hostsSchema,
});

/** The format of `~/.config/dsh/trusted-hosts`. */
export const trustListFormat = defineRecordFormat<TrustList>({
  format: 1,
  schema: listSchema,
  migrations: {},
  advise: () => 'delete it, and run dshctl trust again for each host',
});

const emptyList: TrustList = { hosts: [], nodes: [] };

/** Returns the list. Rejects if it cannot be read. */
export async function readTrustList(): Promise<TrustList> {
  return (await trustListFormat.readAsync(locateTrustList())) ?? emptyList;
}

/** Changes the list durably. An empty one leaves no file. */
export function updateTrustList(change: (list: TrustList) => Partial<TrustList>): void {
  const path = locateTrustList();
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  using _lock = acquireLock(dirname(path));
  const before = trustListFormat.read(path) ?? emptyList;
  const after = { ...before, ...change(before) };
  if (after.hosts.length + after.nodes.length === 0) rmSync(path, { force: true });
  else trustListFormat.write(path, after);
}

/** Returns the path of the list. */
export function locateTrustList(): string {
  return `${getStateHome()}/${HOME_TRUST_LIST}`;
}
