/** Tests the killing of a process tree that changes while it is scanned. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { killTree, readProcess } from '../../../../src/os/processes/process-tree.ts';
import { readText } from '../../../../src/os/read-files.ts';
import { findByEnvironment, signalProcess } from '../../../../tools/lab/process-table.ts';
import { TIMEOUT_MS } from '../../../../tools/lab/wait.ts';

test('no process stays stopped because its parent has exited between two scans', async () => {
  const marker = randomUUID();
  const listRemaining = () => findByEnvironment(`DSH_TEST_JOB=${marker}`);
  onTestFinished(() => {
    for (const each of listRemaining()) signalProcess(each, 'SIGKILL');
  });

  // Each subshell soon exits, and leaves an orphan.
  const script = `for i in $(seq 100); do
    (sleep 100 & sleep 0.02) & [ $i != 30 ] || echo ready; done; sleep 100`;
  const child = spawn('sh', ['-c', script], { env: { ...process.env, DSH_TEST_JOB: marker } });
  await once(child.stdout, 'data');
  killTree(readProcess(child.pid!)!);
  await once(child, 'exit');

  const listStopped = () =>
    listRemaining().filter(({ pid }) => readText(`/proc/${pid}/stat`)?.includes(') T '));
  await expect.poll(listStopped, { timeout: TIMEOUT_MS }).toEqual([]);
});
