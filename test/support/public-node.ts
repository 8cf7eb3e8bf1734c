import { spawnSync } from 'node:child_process';
import { chmodSync, copyFileSync } from 'node:fs';
import { join } from 'node:path';
import { createTemporaryFolder, unprivileged } from './temporary-folder.ts';

/**
 * The path of a Node.js that the unprivileged user can run. That is a temporary copy if this one is
 * below a private directory, such as /root.
 */
export function publicNode(): string {
  if (spawnSync('test', ['-x', process.execPath], unprivileged).status === 0) {
    return process.execPath;
  }
  const copy = join(createTemporaryFolder(), 'node');
  copyFileSync(process.execPath, copy);
  chmodSync(copy, 0o755);
  return copy;
}
