/** The start of a daemon as a step of a job in Slurm, with an srun of our own. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { startDaemon } from '../../../../src/dshctl/up/run-setup.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';

const folder = createTemporaryFolder();
// From here, dshctl finds its programs.
process.argv[1] = `${projectDirectory}/bin/dshctl`;
const host = { name: 'n1', destination: 'slurm:7@n1', isHere: false };

/** @param srun a line of shell. */
async function start(srun: string, deadlineMs = 60_000): Promise<string> {
  mkdirSync(`${folder}/bin`, { recursive: true });
  writeFileSync(`${folder}/bin/srun`, `#!/bin/sh\n${srun}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${folder}/bin:${process.env['PATH']}`);
  // More than a pipe holds.
  const settings = { name: 'n1', prefix: '/usr', cluster: '', key: 'x'.repeat(1_000_000), port: 1 };
  return startDaemon(host, { words: [], deadlineMs }, settings);
}

test('goes on after the script has said that it is done', async () => {
  const respond = `echo 'dsh-response {"summary":"dshd runs"}'`;
  expect(await start(`cat >/dev/null; ${respond}; exec sleep 1`)).toBe('dshd runs');
});

test.each([
  ['exit 3', 'it ended with status 3'],
  ['echo "srun: error: the job has expired" >&2; exit 1', 'srun: error: the job has expired'],
])('%s', async (srun, reason) => {
  await expect(start(srun)).rejects.toThrow(reason);
});

test('an srun that hangs is ended', async () => {
  await expect(start('exec sleep 1000', 500)).rejects.toThrow('no answer within 500ms');
});
