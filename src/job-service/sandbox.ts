/**
 * Identifies the sandbox that the service runs in. Jobs see the service's files, but whoever needs
 * the service next restarts it, and a job may be rerun much later. So each job records the sandbox
 * from which it was submitted, and starts only in an equal one.
 *
 * Namespace IDs would not do, because they change when the host or its container restarts.
 */
import { createHash } from 'node:crypto';
import { readLocalMounts } from '../os/mounts/local-mounts.ts';
import { readProcessFile } from '../os/processes/process-tree.ts';

/** Matches a `uid_map` whose only range has the length 1. */
const SINGLE_UID_MAP = /^\s*\d+\s+\d+\s+1\s*$/;

/** A digest of the sandbox's mounts, or undefined outside a sandbox. */
export const sandbox = identifySandbox();

/**
 * Returns a digest of the sandbox's mounts, or undefined outside a sandbox. bubblewrap, Apptainer
 * and unshare map a single user ID, whereas a host or a container has many.
 */
function identifySandbox(): string | undefined {
  if (!SINGLE_UID_MAP.test(readProcessFile(process.pid, 'uid_map') ?? '')) return undefined;
  const mounts = [...readLocalMounts().mounts].map(([point, { root }]) => [point, root]);
  return createHash('sha256').update(JSON.stringify(mounts)).digest('base64');
}
