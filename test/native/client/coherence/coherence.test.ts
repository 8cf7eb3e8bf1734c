/**
 * Tests the client's coherence barrier against file reports from a fake agent. No NFS cache is
 * involved.
 */
import { statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  decodeFileReports,
  encodeFileReport,
  type FileReport,
} from '../../../../src/core/wire/file-report.ts';
import { waitForExit, prepareClient } from '../client.ts';
import { type ClientConnection, useFakeAgent } from '../fake-agent.ts';

const dsh = await prepareClient();
const path = (name: string): string => join(dsh.directory, name);
const agent = useFakeAgent(dsh.agentPath);

const absent: FileReport = {
  kind: 'absent',
  bytes: 0n,
  mtimeNs: 0n,
  ctimeNs: 2n ** 63n,
  path: Buffer.from('a.o'),
};

function report(name: string, changes: Partial<FileReport>): Uint8Array {
  return encodeFileReport({ ...absent, path: Buffer.from(name), ...changes });
}

/** Tells the client that the command succeeded and changed the files in `reports`. */
async function sendExit(
  client: ClientConnection,
  ...reports: readonly Uint8Array[]
): Promise<void> {
  client.send({ type: 'placed', node: 'h2' });
  client.send({ type: 'started', pid: 7 });
  for (const fields of reports) client.send({ type: 'changed', fields });
  client.send({ type: 'exited', status: 0 });
}

const on = ['--coherence=on', '--coherence-timeout=1'];

test('reports the local state of the files that the arguments name', {
  tags: ['uniform-devices'],
}, async () => {
  writeFileSync(path('a.c'), 'text');
  const child = dsh.start([...on, 'gcc', '-c', 'a.c', '-Iruntime', '-o', 'runtime/new.o']);
  const client = await agent.accept();
  const { mtimeNs } = statSync(path('a.c'), { bigint: true });
  const { coherence } = client.command;
  expect(coherence?.limitMs).toBe(1000);
  const reports = coherence!.argumentFiles.flatMap(decodeFileReports);
  expect(reports.map((each) => [each.kind, Buffer.from(each.path).toString()])).toEqual([
    ['file', 'a.c'],
    ['directory', 'runtime'],
    ['directory', 'runtime'],
  ]);
  expect(reports[0]).toMatchObject({ bytes: 4n, mtimeNs });
  await sendExit(client);
  expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
});

test('neither reports nor waits for files with --coherence=off', async () => {
  const child = dsh.start(['--coherence=off', 'cat', 'a.c']);
  const client = await agent.accept();
  expect(client.command.coherence).toBeUndefined();
  await sendExit(client, report('missing', { kind: 'file' }));
  expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
});

test('on a local filesystem, requests the barrier only from nodes that mount it over the network', async () => {
  const child = dsh.start(['cat', 'a.c']);
  const client = await agent.accept();
  expect(client.command.coherence).toMatchObject({ isOnNetworkOnly: true });
  await sendExit(client);
  expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
});

test('does not wait for a file that matches its report', async () => {
  writeFileSync(path('out'), 'four');
  utimesSync(path('out'), 1, 1);
  const child = dsh.start([...on, 'true']);
  const same = report('out', { kind: 'file', bytes: 4n, mtimeNs: 1_000_000_000n });
  await sendExit(
    await agent.accept(),
    same,
    report('gone', {}),
    report('.', { kind: 'subtree-changed' }),
  );
  expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
});

test('waits for a file that appears late', async () => {
  const child = dsh.start(['--coherence=on', 'true']);
  await sendExit(await agent.accept(), report('late', { kind: 'file', bytes: 4n, ctimeNs: 1n }));
  writeFileSync(path('late'), 'late');
  expect(await waitForExit(child)).toMatchObject({ status: 0, stderr: '' });
});

test.each([
  [
    'a file that never appears',
    'never',
    { kind: 'file', bytes: 4n },
    /never differs between the local node and/,
  ],
  [
    'a file of another size',
    'other',
    { kind: 'file', bytes: 9n },
    /expected 9 bytes modified 1970-01-01/,
  ],
  [
    'a file that should be absent',
    'other',
    {},
    /other differs between the local node and h2: expected no such/,
  ],
] as const)('names %s and exits with 122', async (_, name, changes, message) => {
  writeFileSync(path('other'), 'text');
  const child = dsh.start([...on, 'true']);
  await sendExit(await agent.accept(), report(name, changes));
  const { status, stderr } = await waitForExit(child);
  expect(status).toBe(122);
  expect(stderr).toMatch(message);
});

/**
 * Each case derives a report from the file's actual state, and says whether that state satisfies
 * it.
 */
test.each<[string, (seen: FileReport) => Partial<FileReport>, boolean]>([
  ['identical except for an older ctime', ({ ctimeNs }) => ({ ctimeNs: ctimeNs + 1n }), true],
  ['different in mtime', ({ mtimeNs }) => ({ mtimeNs: mtimeNs + 1n }), false],
  [
    'modified again since the report',
    ({ ctimeNs }) => ({ bytes: 8n, ctimeNs: ctimeNs - 1n }),
    true,
  ],
  [
    'given another mtime since the report',
    ({ ctimeNs }) => ({ mtimeNs: 1n, ctimeNs: ctimeNs - 1n }),
    true,
  ],
  [
    'recreated since the report',
    ({ ctimeNs }) => ({ kind: 'absent', ctimeNs: ctimeNs - 1n }),
    true,
  ],
  ['a directory on the remote node', () => ({ kind: 'directory' }), false],
])('compares a file that is %s', async (_, deriveReport, isSatisfied) => {
  writeFileSync(path('seen'), 'content');
  const { mtimeNs, ctimeNs } = statSync(path('seen'), { bigint: true });
  const seen: FileReport = { ...absent, kind: 'file', bytes: 7n, mtimeNs, ctimeNs };
  const child = dsh.start([...on, 'true']);
  await sendExit(
    await agent.accept(),
    report('seen', { ...seen, ...deriveReport(seen), path: Buffer.from('seen') }),
  );
  expect(await waitForExit(child)).toMatchObject({ status: isSatisfied ? 0 : 122 });
});

test('exits with 122 if the node cannot determine what changed', async () => {
  const child = dsh.start([...on, 'true']);
  await sendExit(await agent.accept(), report('/home', { kind: 'unknown' }));
  expect(await waitForExit(child)).toMatchObject({
    status: 122,
    stderr:
      'dsh: h2: cannot determine which files the command changed in /home: ' +
      'the filesystem is not responding on that node\n',
  });
});

test('exits with 122 if the barrier fails before the command starts', async () => {
  const child = dsh.start([...on, 'true']);
  const client = await agent.accept();
  client.send({ type: 'failed', reason: 'incoherent', message: 'h2: a.c is missing' });
  expect(await waitForExit(child)).toMatchObject({
    status: 122,
    stderr: 'dsh: h2: a.c is missing\n',
  });
});
