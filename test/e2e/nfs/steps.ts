/**
 * NFS tests with 1,000 steps that alternate between two nodes. Each step reads what the previous
 * one wrote.
 */
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { runCommand } from '../../../tools/lab/run-command.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import type { Hosts } from './fixtures/hosts.ts';

/** The number of steps. Set DSH_NFS_STEPS=20 for a quick run. */
const steps = Number(process.env['DSH_NFS_STEPS'] || 1000);
const fixtures = join(projectDirectory, 'test/e2e/nfs/fixtures');

/** Registers the tests of dependent steps, with and without the coherence barrier. */
export function testSteps({ lab, read }: Hosts): void {
  async function runSteps(coherence: 'auto' | 'off'): Promise<string> {
    const step = join(lab().directory, 'step');
    const compiled = await runCommand(['gcc', '-O2', '-static', '-o', step, `${fixtures}/step.c`]);
    expect(compiled).toMatchObject({ status: 0, stderr: '' });
    const line = await read(`${fixtures}/steps ${steps} ${step} h2 h3 ${coherence}`);
    console.log(`coherence ${coherence}: ${line}`);
    return line;
  }

  test('never see a missing or stale file', async () => {
    expect(await runSteps('auto')).toBe(`steps ${steps} missing 0 stale 0 other 0`);
  });

  test('miss most files without the coherence barrier', async () => {
    // A stale size can show only in the few steps that find their file, so the stale count may be
    // 0.
    const [, missing] = /missing (\d+) stale \d+ other 0/.exec(await runSteps('off'))!;
    expect(Number(missing)).toBeGreaterThan(steps / 2);
  });
}
