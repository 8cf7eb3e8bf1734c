/**
 * Keeps a fetch from installing a link while an upload reads the project. rsync would follow a link
 * that has replaced a directory, and send the ignored files behind it.
 */
import { closeSync, mkdirSync, openSync } from 'node:fs';
import { lockFile } from '../../os/blocking-calls.ts';
import { hashValue } from '../../project/files/listing.ts';
import { locateProjectRecords } from './state-paths.ts';

/** Calls `use` with a project's lock. Uploads share it, and a fetch needs it only if it has links. */
export async function withLinkLock<Value>(
  root: string,
  mode: 'shared' | 'exclusive',
  use: () => Promise<Value>,
): Promise<Value> {
  const path = `${locateProjectRecords()}/.lock-${hashValue(root)}`;
  mkdirSync(locateProjectRecords(), { recursive: true, mode: 0o700 });
  const descriptor = openSync(path, 'a+', 0o600);
  try {
    lockFile(descriptor, mode, path);
    return await use();
  } finally {
    closeSync(descriptor);
  }
}
