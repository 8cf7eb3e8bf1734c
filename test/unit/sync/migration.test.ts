/** Tests the migration of the workspace records of 0b923713, which are lists of files. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { describe, expect, onTestFinished, test } from 'vitest';
import { withSyncRecord } from '../../../src/sync/state/record.ts';
import { workspaceFormat } from '../../../src/sync/state/record-format.ts';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';
import { LocalSync, useLocalSync } from '../../fixtures/local-sync.ts';

const fixtures = `${projectDirectory}/test/fixtures/releases/records`;

test('a list of files becomes a base', () => {
  const path = `${fixtures}/0b923713/workspace`;
  const stored = JSON.parse(readFileSync(path, 'utf8'));
  const { edited, input, pipe, aside } = Object.fromEntries(stored.files);
  const record = workspaceFormat.read(path)!;
  expect(record).toMatchObject({
    forcedNames: ['forced'],
    resultNames: new Set(['result']),
    openedSeconds: stored.openedSeconds,
    lastConflict: stored.lastConflict,
  });

  const { common, rejected } = 'base' in record ? record.base : expect.unreachable();
  expect([...common.keys()]).toEqual(['.gitignore', 'edited', 'input', 'forced', 'data', 'result']);
  expect(common.get('input')).toEqual({
    digest: input.digest,
    localVersion: input.localVersion,
    remoteVersion: input.version,
  });
  expect(common.get('edited')).toEqual({
    digest: edited.digest,
    localVersion: edited.localVersion,
  });
  expect(Object.fromEntries(rejected)).toEqual({
    edited: { reason: 'conflict', remoteVersion: edited.version, directory: stored.lastConflict },
    aside: { reason: 'refused', remoteVersion: aside.version, directory: stored.lastConflict },
    pipe: { reason: 'skipped', remoteVersion: pipe.version },
  });
});

test('a base takes precedence over the list of files that 64a3feec has kept beside it', () => {
  const [older, newer] = ['0b923713', '64a3feec'].map((release) =>
    JSON.parse(readFileSync(`${fixtures}/${release}/workspace`, 'utf8')),
  );
  const text = JSON.stringify({ ...older, ...newer });
  expect(workspaceFormat.parse(text)).toEqual(workspaceFormat.parse(JSON.stringify(newer)));
  expect(workspaceFormat.parse(text)).toMatchObject({ value: { baseName: newer.baseName } });
});

describe('the first command with a list of files', { tags: ['rsync'] }, () => {
  useLocalSync();

  /** Returns a project with `own` and `result`, whose record has the form that 0b923713 gave it. */
  async function createProject() {
    const sync = new LocalSync();
    sync.shell('echo 1 | tee own kept >deleted');
    await sync.run('echo 2 >result');
    const prepared = await sync.request();
    await sync.request({ prepared });

    const path = `${prepared.recordDirectory}/record`;
    const { baseName, openedSeconds } = JSON.parse(readFileSync(path, 'utf8'));
    const basePath = `${prepared.recordDirectory}/${baseName}`;
    const { common } = await withSyncRecord(prepared.lockPath, ({ base }) => Promise.resolve(base));
    const files = [...common].map(([name, { remoteVersion: version, ...rest }]) => [
      name,
      { ...rest, version, isCreated: name === 'result' },
    ]);
    const rest = { deliveries: [], ignoredPlaces: [], lastConflict: '' };
    writeFileSync(path, JSON.stringify({ files, openedSeconds, ...rest }));
    rmSync(basePath);
    return { sync, path, ...prepared };
  }

  test('sends local edits and deletions', async () => {
    const { sync } = await createProject();
    sync.shell('echo 3 >own; rm deleted');
    expect(await sync.run('echo * $(cat own)')).toBe('kept own result 3');
    expect(sync.failures).toEqual([]);
  });

  test("removes a result that a command has removed, but none of the user's files", async () => {
    const { sync, directory } = await createProject();
    sync.shell('rm own result', directory);
    expect(await sync.run('echo *')).toBe('deleted kept own');
    expect(sync.shell(`echo * $(cat ${sync.state}/trash/*/result)`)).toBe('deleted kept own 2');
  });

  test('fills a wiped workspace again', async () => {
    const { sync, directory } = await createProject();
    sync.shell('rm *', directory);
    expect(await sync.run('echo *')).toBe('deleted kept own result');
  });

  test("moves the workspace's trash into the project's, and replaces nothing there", async () => {
    const { sync, recordDirectory } = await createProject();
    for (const text of ['first', 'second']) {
      sync.shell(`mkdir -p removed/out; echo ${text} >removed/out/model`, recordDirectory);
      await sync.run('true');
    }
    expect(sync.shell('cat trash/*/out/model trash/*/~2~/out/model', sync.state)).toBe(
      'first\nsecond',
    );
    expect(sync.shell('echo remove*', recordDirectory)).toBe('remove*');
  });

  test('is refused while another command holds the workspace', async () => {
    const { sync, path, lockPath } = await createProject();
    const holder = spawn('flock', ['--shared', lockPath, 'sh', '-c', 'echo; exec cat']);
    onTestFinished(() => void holder.stdin.end());
    await once(holder.stdout, 'data');
    const before = readFileSync(path, 'utf8');
    await expect(sync.run('true')).rejects.toThrow('an older dsh has started is still running');
    expect(readFileSync(path, 'utf8')).toBe(before);
  });
});
