/** Remembers the hosts on which dsh has left files, so that `dshctl uninstall` can find them. */
import { mkdir, rm } from 'node:fs/promises';
import * as v from 'valibot';
import type { Infer } from '../core/schema.ts';
import { removeKnownEntries } from '../os/write-files.ts';
import { getStateHome, HOME_STATE_DIRECTORY } from './private-directory.ts';
import { listIfExists } from '../os/read-files.ts';
import { defineRecordFormat } from './record-format.ts';

/** A host, and how dsh last reached it. */
export type UsedHost = Infer<typeof usedHostSchema>;

const usedHostSchema = v.object({
  destination: v.pipe(v.string(), v.regex(/^[^-]/)),
  remoteShell: v.array(v.string()),
  /**
   * The name and cluster of a node that an earlier `dshctl uninstall` could not reach, and whose
   * cluster is gone. Or those of a standalone host, whose cluster is `STANDALONE_CLUSTER_ID`.
   */
  node: v.exactOptional(v.object({ name: v.string(), clusterId: v.string() })),
  /**
   * A storage on the host (`node-storage.ts`), each of which has an additional record. `path` is
   * the local one of `--node-dir`, or the ID of a workspace's project.
   */
  storage: v.exactOptional(v.object({ path: v.string(), directory: v.string() })),
  /**
   * A value of the host's XDG_DATA_HOME (`data-home.ts`), each of which has an additional record.
   */
  dataHome: v.exactOptional(v.object({ path: v.string(), usedMs: v.number() })),
});

/** The format of `hosts/KEY` in the state directory. */
export const usedHostFormat = defineRecordFormat<UsedHost>({
  format: 1,
  schema: usedHostSchema,
  migrations: { 0: usedHostSchema },
  advise: () => 'delete it, and dsh may overlook files that it has left on one host',
});

const RECORD_NAME = /^[0-9a-f]{16}$/;

/** Records a host. Never rejects, because a full or read-only home must not stop a command. */
export async function recordUsedHost(host: UsedHost): Promise<void> {
  if (host.destination.startsWith('slurm:')) return;
  const path = getRecordPath(host);
  try {
    await mkdir(getDirectory(), { recursive: true, mode: 0o700 });
    await usedHostFormat.writeAsync(path, host);
  } catch {
    // The command continues without the record.
  }
}

/** Returns the recorded hosts, or throws if a record cannot be read. */
export function listUsedHosts(): readonly UsedHost[] {
  const directory = getDirectory();
  return listIfExists(directory)
    .filter((name) => RECORD_NAME.test(name))
    .flatMap((name) => usedHostFormat.read(`${directory}/${name}`) ?? []);
}

/** Removes one record. */
export function removeUsedHost(host: UsedHost): Promise<void> {
  return rm(getRecordPath(host), { force: true });
}

/** Removes all records. */
export function clearUsedHosts(): void {
  removeKnownEntries(getDirectory(), RECORD_NAME);
}

/**
 * Returns the path of a record. It depends on the remote shell too, because one destination can
 * stand for several hosts, as with `-e 'ssh -p PORT'`.
 */
function getRecordPath({ destination, remoteShell, node, storage, dataHome }: UsedHost): string {
  const { createHash } = process.getBuiltinModule('node:crypto');
  const key = JSON.stringify([
    destination,
    remoteShell,
    storage?.directory ?? dataHome?.path ?? node,
  ]);
  return `${getDirectory()}/${createHash('sha256').update(key).digest('hex').slice(0, 16)}`;
}

function getDirectory(): string {
  return `${getStateHome()}/${HOME_STATE_DIRECTORY}/hosts`;
}
