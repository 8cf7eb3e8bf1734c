/** Tests the inspection and killing of processes that change while /proc is read. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { isAlive, killTree, readProcess } from '../../../../src/os/processes/process-tree.ts';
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

test('a process that has exited does not come back to life while it is reaped', async () => {
  // The shell reports each child, and reaps it once the test has killed it.
  const shell = spawn('sh', ['-c', 'for i in $(seq 500); do sleep 100 & echo $!; wait; done']);
  let revivalCount = 0;

  for await (const pid of createInterface(shell.stdout)) {
    const child = readProcess(Number(pid))!;
    process.kill(child.pid, 'SIGKILL');
    // The kernel shows the last state for microseconds, so these loops must not sleep.
    while (isAlive(child));
    while (existsSync(`/proc/${pid}`)) if (isAlive(child)) revivalCount += 1;
  }

  expect(revivalCount).toBe(0);
});
