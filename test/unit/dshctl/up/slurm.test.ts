/** Tests starting the daemon as a Slurm job step, with a fake srun. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { expect, test, vi } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createClusterConfig } from '../../../../src/dshctl/setup/cluster-config.ts';
import { startDaemonOnHost } from '../../../../src/dshctl/up/run-setup.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
// dshctl locates its installation from argv[1].
process.argv[1] = `${projectDirectory}/bin/dshctl`;
const host = { name: 'n1', destination: 'slurm:7@n1', isLocal: false };

/** Starts the daemon through a fake srun that runs the shell command `srun`. */
async function start(srun: string, timeoutMs = 60_000) {
  mkdirSync(`${directory}/bin`, { recursive: true });
  writeFileSync(`${directory}/bin/srun`, `#!/bin/sh\n${srun}\n`, { mode: 0o755 });
  vi.stubEnv('PATH', `${directory}/bin:${process.env['PATH']}`);
  // The cluster key is long enough to make the input larger than a pipe buffer.
  const cluster = createClusterConfig('x'.repeat(1_000_000));
  const settings = {
    name: 'n1',
    prefix: '/usr',
    cluster,
    removedNames: [],
    isLocal: false,
    isInSlurmJob: true,
  };
  return startDaemonOnHost(host, { argv: [], timeoutMs }, { op: 'start', ...settings });
}

test('returns as soon as the job step has responded, without waiting for the step to exit', async () => {
  const respond = `echo 'dsh-response {"summary":"dshd is running"}'`;
  expect(await start(`cat >/dev/null; ${respond}; exec sleep 1`)).toEqual({
    summary: 'dshd is running',
  });
});

test.each([
  ['exit 3', 'exited with status 3'],
  ['echo "srun: error: the job has expired" >&2; exit 1', 'srun: error: the job has expired'],
])('reports the failure of an srun that runs: %s', async (srun, reason) => {
  await expect(start(srun)).rejects.toThrow(reason);
});

test('kills an srun that hangs', async () => {
  await expect(start('exec sleep 1000', 500)).rejects.toThrow('no response within 500ms');
});
