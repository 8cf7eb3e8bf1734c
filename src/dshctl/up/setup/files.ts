/** Writes the configuration files of dshd. */
import { chmodSync, renameSync, writeFileSync } from 'node:fs';
import { readText } from '../../../system/read-files.ts';
import type { StartRequest } from './protocol.ts';

/**
 * Writes the cluster file and the cluster key. Returns the beginning of the summary that `dshctl
 * up` prints, such as `wrote key; `, or '' if nothing changed.
 */
export function writeClusterFiles(directory: string, { cluster, key }: StartRequest): string {
  const written = [
    ...(updateFile(`${directory}/cluster`, `${cluster.trimEnd()}\n`, 0o644) ? ['cluster'] : []),
    ...(updateFile(`${directory}/key`, `${key.trimEnd()}\n`, 0o600) ? ['key'] : []),
  ];
  return written.length === 0 ? '' : `wrote ${written.join(', ')}; `;
}

/**
 * Writes a file unless it already contains `text`, and returns whether the contents changed. The
 * file is replaced atomically, so that dshd never reads a partial file.
 */
export function updateFile(path: string, text: string, mode: number): boolean {
  const isChanged = readText(path)?.trimEnd() !== text.trimEnd();
  if (isChanged) {
    const temporary = `${path}.new-${process.pid}`;
    writeFileSync(temporary, text, { mode });
    renameSync(temporary, path);
  }
  chmodSync(path, mode);
  return isChanged;
}
