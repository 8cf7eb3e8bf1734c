/** Tests that the users of a shared daemon cannot act under each other's names. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, writeFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { defaultConstraints as constraints } from '../../../src/core/wire/constraints.ts';
import type { ControlReply, Placement } from '../../../src/core/wire/control.ts';
import { reserveLoopbackNetwork } from '../../../tools/lab/network.ts';
import { builtDaemonPath } from '../../../tools/lab/project-paths.ts';
import { waitUntil } from '../../../tools/lab/wait.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

function startNode(...args: string[]) {
  const child = spawn(process.execPath, args, { cwd: directory });
  const closed = once(child, 'close');
  onTestFinished(async () => {
    child.kill();
    await closed;
  });
  return child;
}

async function startSharedDaemon(): Promise<void> {
  const network = await reserveLoopbackNetwork(1);
  onTestFinished(() => network.release());
  chmodSync(directory, 0o755);
  writeFileSync(`${directory}/cluster`, `h1 address=${network.address(1)}\n`);
  const paths = ['--file', `${directory}/cluster`, '--socket', `${directory}/dshd.sock`];
  const options = ['--listen', network.address(1), '--name', 'h1', '--auth', 'none'];
  let log = '';
  startNode(builtDaemonPath(), ...paths, ...options).stderr.on('data', (chunk) => {
    log += String(chunk);
  });
  await waitUntil('dshd', () => log.includes('started:'));
}

/** Connects as a user. The result sends requests, and returns the next response. */
function connectAs(uid: number) {
  const script = `process.setuid(${uid}); process.stdin.pipe(net.connect('dshd.sock')).pipe(process.stdout)`;
  const { stdin, stdout } = startNode('-e', script);
  const lines = createInterface(stdout)[Symbol.asyncIterator]();
  return async (...requests: object[]): Promise<ControlReply & Partial<Placement>> => {
    stdin.write(requests.map((request) => `${JSON.stringify(request)}\n`).join(''));
    return JSON.parse(String((await lines.next()).value)) as ControlReply & Partial<Placement>;
  };
}

test("a user can neither take over nor plant another user's job", { tags: ['root'] }, async () => {
  await startSharedDaemon();
  const [root, nobody, nameless] = [connectAs(0), connectAs(65_534), connectAs(54_321)];
  const place = { op: 'place', id: 1, constraints, label: { user: 'anna', detached: '41' } };
  const { job } = await root({ ...place, isProvisional: true });
  expect((await nobody(place)).job).toBeGreaterThan(job!);
  expect((await root(place)).job).toBe(job);

  const row = { id: '7', job: 0, state: 'pending', node: '', user: 'anna', command: '', cpus: 1 };
  const jobs = [{ ...row, placedSecondsAgo: 0 }];
  const requests = [
    { op: 'publish', user: 'anna', jobs, removed: [] },
    { op: 'jobs', id: 2 },
  ];
  await nobody(...requests);
  await nameless(...requests);
  const reply = await root(...requests);
  const users = reply.op === 'jobs' && reply.jobs.map(({ user }) => user).toSorted();
  expect(users).toEqual(['54321', 'anna', 'nobody']);
});
