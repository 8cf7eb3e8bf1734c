import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'rolldown';
import { expect, test } from 'vitest';

test('a child gets another file in place of each that its parent inherited', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'dsh-descriptors-'));
  try {
    const source = join(import.meta.dirname, '../../../src/system/inherited-descriptors.ts');
    await build({ input: source, platform: 'node', output: { file: join(folder, 'module.mjs') } });
    const program = `
      import { spawnSync } from 'node:child_process';
      import { openSync } from 'node:fs';
      import { replaceInheritedFiles } from '${folder}/module.mjs';
      const replacement = openSync('/dev/null', 'r');
      const list = 'readlink /proc/$$/fd/30 /proc/$$/fd/31 /proc/$$/fd/32 /proc/$$/fd/33';
      const stdio = ['ignore', 'inherit', 'inherit', ...replaceInheritedFiles(3, replacement)];
      spawnSync('sh', ['-c', list], { stdio });`;
    const shell = 'exec 30</dev/zero 32</dev/full; exec "$0" --input-type=module -e "$1"';
    const run = spawnSync('bash', ['-c', shell, process.execPath, program], { encoding: 'utf8' });
    expect(run.stderr).toBe('');
    expect(run.stdout).toBe('/dev/null\n/dev/null\n');
  } finally {
    rmSync(folder, { recursive: true });
  }
});
