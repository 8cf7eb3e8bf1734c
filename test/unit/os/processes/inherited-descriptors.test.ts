/** Tests that a spawned daemon does not hold the descriptors that its parent inherited. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { build } from 'rolldown';
import { expect, test } from 'vitest';

test('a child gets /dev/null in place of each descriptor that its parent inherited', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'dsh-descriptors-'));
  try {
    const source = join(
      import.meta.dirname,
      '../../../../src/os/processes/inherited-descriptors.ts',
    );
    await build({
      input: source,
      platform: 'node',
      output: { file: join(directory, 'module.mjs') },
    });
    const program = `
      import { spawnSync } from 'node:child_process';
      import { openSync } from 'node:fs';
      import { stdioWithoutInheritedDescriptors } from '${directory}/module.mjs';
      const replacement = openSync('/dev/null', 'r');
      const list = 'readlink /proc/$$/fd/30 /proc/$$/fd/31 /proc/$$/fd/32 /proc/$$/fd/33';
      const stdio = ['ignore', 'inherit', 'inherit', ...stdioWithoutInheritedDescriptors(3, replacement)];
      spawnSync('sh', ['-c', list], { stdio });`;
    // The test's worker may pass on descriptors of its own.
    const shell =
      'exec 30</dev/zero 31<&- 32</dev/full 33<&-; exec "$0" --input-type=module -e "$1"';
    const run = spawnSync('bash', ['-c', shell, process.execPath, program], { encoding: 'utf8' });
    expect(run.stderr).toBe('');
    expect(run.stdout).toBe('/dev/null\n/dev/null\n');
  } finally {
    rmSync(directory, { recursive: true });
  }
});
