import { spawnSync } from 'node:child_process';
import { chmodSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, onTestFinished, TestRunner } from 'vitest';

/** A folder that other users can enter, removed after the caller's test, or after all tests of its file. */
export function createTemporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), process.env['DSH_TEST_FOLDER_PREFIX']!));
  chmodSync(folder, 0o755);
  const remove = (): void => {
    // Tests close directories to users, and only root could remove these.
    spawnSync('chmod', ['-R', 'u+rwX', folder]);
    rmSync(folder, { recursive: true, force: true });
  };
  if (TestRunner.getCurrentTest()) onTestFinished(remove);
  else afterAll(remove);
  return folder;
}

/** Root may do everything, so what a user may not do is tested as nobody. */
export const unprivileged = process.getuid?.() === 0 ? { uid: 65_534, gid: 65_534 } : {};
