/** Tests that the agent's operations on a dead mount leave threads for other commands. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { build } from 'rolldown';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';

const input = fileURLToPath(new URL('../../../fixtures/use-dead-mount.ts', import.meta.url));

/** Runs its arguments with a FUSE filesystem whose server never responds. */
const withDeadMount = `mkdir -p hung; exec 3<>/dev/fuse
  mount -ci -t fuse -o fd=3,rootmode=40000,user_id=0,group_id=0 hung "$PWD/hung"
  exec "$@" "$PWD/hung"`;

describe('on a dead mount', { tags: ['root', 'fuse', 'privileged-namespaces'] }, () => {
  let cwd: string;
  beforeAll(async () => {
    cwd = mkdtempSync(join(tmpdir(), 'dsh-dead-mount-'));
    await build({ input, platform: 'node', output: { file: join(cwd, 'program.mjs') } });
  });
  afterAll(() => rmSync(cwd, { recursive: true }));

  test.for(['connect', 'listen', 'rollback', 'warm-up'])(
    'a %s does not block other file operations',
    async (operation) => {
      const program = [process.execPath, 'program.mjs', operation];
      const args = ['--mount', 'sh', '-ec', withDeadMount, 'sh', ...program];
      const { stdout } = await promisify(execFile)('unshare', args, { cwd });
      expect(stdout).toBe('responsive\n');
    },
  );
});
