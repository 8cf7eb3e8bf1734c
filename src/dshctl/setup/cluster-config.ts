/** Reads the configuration of the cluster that `dshctl up` manages (`src/installation/membership.ts`). */
import { createHash, randomBytes, randomInt } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import * as v from 'valibot';
import { type Infer, unsigned } from '../../core/schema.ts';
import {
  clusterIdSchema,
  findMembership,
  listClusterDirectories,
} from '../../installation/membership.ts';
import { verifyPrivateDirectory, privatePaths } from '../../installation/private-directory.ts';
import { defineRecordFormat } from '../../installation/record-format.ts';
import { readText } from '../../os/read-files.ts';

/** What all nodes of a cluster have in common. */
export interface ClusterConfig {
  /**
   * The ID that tells this cluster from others on the same account. Unlike the key, it never
   * changes.
   */
  readonly id: string;
  /** The first of the three consecutive ports of a single-user cluster. */
  readonly port: number;
  /** Whether this is root's system-wide cluster. */
  readonly isSystem: boolean;
  /** The content of the cluster file, which is empty for a new cluster. */
  readonly text: string;
  readonly key: string;
}

/** The content of `up.json`. */
export type ClusterState = Infer<typeof stateSchema>;

const stateSchema = v.object({
  id: clusterIdSchema,
  port: unsigned,
  /** The lines that dshctl has put into the cluster file. All others are hand-written. */
  generatedLines: v.array(v.string()),
});

/** The format of `up.json`. */
export const clusterStateFormat = defineRecordFormat<ClusterState>({
  format: 1,
  schema: stateSchema,
  migrations: { 0: stateSchema },
  mode: 0o644,
  advise: () => 'delete it, and run dshctl up, on another node if there is one',
});

/**
 * Returns the local node's cluster, or else the one that `dshctl up` would join or create.
 *
 * @throws If a file is unreadable, or the user's private directory is not private.
 */
export function readClusterConfig(): ClusterConfig & { readonly path: string } {
  const isRoot = process.getuid!() === 0;
  if (!isRoot) verifyPrivateDirectory(privatePaths.temporary());
  const found =
    findMembership(process.env) ??
    listClusterDirectories().find(({ scope, config, isDefault }) =>
      isRoot ? scope === 'system' : isDefault && hasClusterFiles(config),
    );
  if (!found) return { ...createClusterConfig(), path: 'cluster file' };

  const path = `${found.config}/cluster`;
  const fresh = createClusterConfig(readIfExists(`${found.config}/key`) || undefined);
  const { id, port } = readClusterState(found.config) ?? fresh;
  return {
    id,
    port,
    isSystem: found.scope === 'system',
    text: readIfExists(path),
    key: fresh.key,
    path,
  };
}

const PORT_MIN = 10_000;
const PORTS_PER_CLUSTER = 3;
const PORT_CHOICES = 7500;
const ID_BYTES = 6;
/** Captures the secret of a key file's first line of the form `ID SECRET`. */
const SECRET_PATTERN = /^\s*\d+\s+(\w+)/m;

/**
 * Returns an empty single-user cluster. Its ID and port follow from the key, so that a host can join
 * with only a copy of the key and the cluster file. The port is below Linux's ephemeral range.
 */
export function createClusterConfig(key = generateKey()): ClusterConfig {
  const secret = SECRET_PATTERN.exec(key)?.[1] ?? key;
  const hash = createHash('sha256').update(`cluster ID ${secret}`).digest();
  const port = PORT_MIN + PORTS_PER_CLUSTER * (hash.readUInt32BE(ID_BYTES) % PORT_CHOICES);
  return { id: hash.toString('hex', 0, ID_BYTES), port, isSystem: false, text: '', key };
}

/** Returns a new cluster key in the format of `dshd keygen`. */
function generateKey(): string {
  return `${randomInt(1, 256)} ${randomBytes(32).toString('hex')}\n`;
}

/**
 * Returns the state of the cluster in a directory, or undefined if there is not even a key.
 *
 * @throws If `up.json` exists but cannot be read.
 */
export function readClusterState(config: string): ClusterState | undefined {
  const state = clusterStateFormat.read(`${config}/up.json`);
  if (state) return state;
  const key = readText(`${config}/key`);
  if (!key) return undefined;
  const { id, port } = createClusterConfig(key);
  return { id, port, generatedLines: [] };
}

/** Returns whether a directory has a cluster file or a key. */
export function hasClusterFiles(config: string): boolean {
  return existsSync(`${config}/cluster`) || existsSync(`${config}/key`);
}

/** Returns the contents of a file, or '' if it does not exist. Throws on any other error. */
export function readIfExists(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') return '';
    throw new Error(`cannot read ${path}: ${code}`, { cause: error });
  }
}
