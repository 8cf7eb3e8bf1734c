/** A thousand steps on two nodes in turn, each of which needs what the one before it has written. */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import type { Hosts } from './fixtures/hosts.ts';

/** DSH_NFS_STEPS=20: for a look at it. */
const steps = Number(process.env['DSH_NFS_STEPS'] || 1000);
const support = join(projectDirectory, 'test/e2e/nfs/support');

export function testSteps({ lab, read }: Hosts): void {
  async function takeSteps(coherence: 'auto' | 'off'): Promise<string> {
    const step = join(lab().directory, 'step');
    const compiled = await runCommand(['gcc', '-O2', '-static', '-o', step, `${support}/step.c`]);
    expect(compiled).toMatchObject({ status: 0, stderr: '' });
    const line = await read(`${support}/steps ${steps} ${step} h2 h3`, {
      DSH_COHERENCE: coherence,
    });
    console.log(`coherence ${coherence}: ${line}`);
    return line;
  }

  test('find everything', async () => {
    expect(await takeSteps('auto')).toBe(`steps ${steps} missing 0 stale 0 other 0`);
  });

  test('miss most files without file sync checks', async () => {
    // A stale size shows only in the few steps that find their file, so there may be none.
    const [, missing] = /missing (\d+) stale \d+ other 0/.exec(await takeSteps('off'))!;
    expect(Number(missing)).toBeGreaterThan(steps / 2);
  });
}
