/**
 * Tests the runner's side of the coherence barrier: waiting for files before a command, and
 * reporting changes after it.
 */
import { mkdirSync, statSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from 'vitest';
import { shellQuote } from '../../../../tools/lab/configuration.ts';
import {
  decodeFileReports,
  encodeFileReport,
  type FileReport,
  readNewestCtimeMs,
} from '../../../../src/core/wire/file-report.ts';
import { startRunner, type TestRunner, toBytes } from '../../../fixtures/runner.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';
import type { Coherence } from '../../../fixtures/wire/command-codec.ts';
import { findNativeProgram, nativeRunner } from '../../program.ts';

const tempDirectory = createTemporaryDirectory();
let runner: TestRunner;
let count = 0;

/** Creates a fresh working directory. */
function makeDirectory(): string {
  count += 1;
  const directory = join(tempDirectory, `dir${count}`);
  mkdirSync(directory);
  return directory;
}

function run(
  directory: string,
  script: string,
  coherence: Partial<Coherence> = {},
  targetRunner = runner,
): ReturnType<TestRunner['start']> {
  return targetRunner.start({
    arguments: toBytes('sh', '-c', script),
    directory: Buffer.from(directory),
    coherence: {
      limitMs: 1000,
      isOnNetworkOnly: false,
      directoryInode: 0,
      argumentFiles: [],
      ...coherence,
    },
  });
}

async function changesOf(
  directory: string,
  script: string,
  argumentFiles: readonly Uint8Array[] = [],
  targetRunner = runner,
): Promise<Record<string, FileReport['kind']>> {
  const job = run(directory, script, { argumentFiles }, targetRunner);
  expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
  const reports = job.frames.flatMap((frame) =>
    frame.type === 'changed' ? decodeFileReports(frame.fields) : [],
  );
  return Object.fromEntries(reports.map(({ path, kind }) => [Buffer.from(path).toString(), kind]));
}

function encodeArgumentFile(path: string, changes: Partial<FileReport> = {}): Uint8Array {
  const defaults = { bytes: 0n, mtimeNs: 0n, ctimeNs: 2n ** 63n };
  return encodeFileReport({ kind: 'file', ...defaults, path: Buffer.from(path), ...changes });
}

beforeAll(async () => {
  runner = await startRunner(nativeRunner);
  return () => runner.link.destroy();
});

describe('after a command, the runner reports', () => {
  it.each([
    ['nothing if no file changed', 'cat old', {}],
    ['a new file', 'echo >a', { a: 'file' }],
    ['a file that was written', 'echo >>old', { old: 'file' }],
    ['a file that was touched', 'touch old', { old: 'file' }],
    ['a file that was removed', 'rm old', { old: 'absent' }],
    ['both names of a file that was renamed', 'mv old new', { old: 'absent', new: 'file' }],
    ['a symlink', 'ln -s nowhere link', { link: 'file' }],
    [
      'a new directory and its contents',
      'mkdir -p d/e; echo >d/e/a',
      expectedTree('d', 'd/e', 'd/e/a'),
    ],
    [
      'a directory that was moved in, and its contents',
      'mv ../ready d',
      expectedTree('d', 'd/e', 'd/e/a'),
    ],
    ['nothing in a directory that no argument names', 'echo >sub/a', {}],
  ] as const)('%s', async (_, script, expected) => {
    const directory = makeDirectory();
    writeFileSync(join(directory, 'old'), 'text');
    mkdirSync(join(directory, 'sub'));
    mkdirSync(join(directory, '../ready/e'), { recursive: true });
    writeFileSync(join(directory, '../ready/e/a'), '');
    expect(await changesOf(directory, script)).toEqual(expected);
  });

  it('changes in directories that the arguments name', async () => {
    const directory = makeDirectory();
    mkdirSync(join(directory, 'sub'));
    mkdirSync(join(directory, 'other'));
    writeFileSync(join(directory, 'other/x'), '');
    const files = [
      encodeArgumentFile('sub', { kind: 'directory' }),
      encodeArgumentFile('other/x', readTimestamps(directory)),
    ];
    expect(await changesOf(directory, 'echo >sub/a; echo >other/b', files)).toEqual({
      'sub/a': 'file',
      'other/b': 'file',
    });
  });

  it('each of 100 nested directories, even with thread stacks as small as with musl', async () => {
    const wrapper = join(tempDirectory, 'small');
    const program = findNativeProgram('dshexec-serve', false);
    writeFileSync(wrapper, `#!/bin/sh\nulimit -s 128; exec ${shellQuote(program)} "$@"\n`, {
      mode: 0o755,
    });
    const smallStackRunner = await startRunner(wrapper);
    mkdirSync(join(tempDirectory, 'nested', 'd/'.repeat(99)), { recursive: true });
    const changes = await changesOf(makeDirectory(), 'mv ../nested d', [], smallStackRunner);
    expect(Object.keys(changes)).toHaveLength(100);
    smallStackRunner.link.destroy();
  });

  it('each of 5,000 files', async () => {
    const script = 'i=0; while [ $i -lt 5000 ]; do : >f$i; i=$((i+1)); done';
    expect(Object.keys(await changesOf(makeDirectory(), script))).toHaveLength(5000);
  });

  it('only the directory if too many files changed', async () => {
    const script = 'i=0; while [ $i -lt 17000 ]; do : >f$i; i=$((i+1)); done';
    expect(await changesOf(makeDirectory(), script)).toMatchObject({ '.': 'subtree-changed' });
  });
});

describe('the runner reports a timestamp from the NFS server', () => {
  async function getReportedTimestamps(script: string, isOnNfs: boolean): Promise<number[]> {
    const directory = makeDirectory();
    writeFileSync(join(directory, 'old'), 'text');
    utimesSync(join(directory, 'old'), 1, 1);
    const { ino } = statSync(directory);
    const job = run(directory, script, { directoryInode: isOnNfs ? ino : 0 });
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    return job.frames.flatMap((frame) =>
      frame.type === 'changed' ? (readNewestCtimeMs(frame.fields) ?? []) : [],
    );
  }

  it.each(['echo >a', 'echo >>old', 'mkdir d', 'echo >a; >>old', 'ln old a'])(
    '%s',
    async (script) => {
      const fromMs = Date.now();
      const timestamps = await getReportedTimestamps(script, true);
      expect(timestamps).toHaveLength(1);
      // File timestamps have a granularity of several milliseconds.
      expect(timestamps[0]).toBeGreaterThan(fromMs - 20);
      expect(timestamps[0]).toBeLessThanOrEqual(Date.now());
    },
  );

  it.each([
    ['nothing was written', '>>old', true],
    ['the written file was removed', 'echo >a; rm a', true],
    ['the directory is not on NFS', 'echo >a', false],
  ])('unless %s', async (_, script, isOnNfs) => {
    expect(await getReportedTimestamps(script, isOnNfs)).toEqual([]);
  });
});

/** Returns the actual timestamps of `other/x`. */
function readTimestamps(directory: string): Partial<FileReport> {
  const { mtimeNs, ctimeNs } = statSync(join(directory, 'other/x'), { bigint: true });
  return { mtimeNs, ctimeNs };
}

function expectedTree(...paths: readonly string[]): Record<string, FileReport['kind']> {
  return Object.fromEntries(paths.map((path) => [path, path.endsWith('a') ? 'file' : 'directory']));
}

describe('before a command, the runner', () => {
  it('waits for a file to appear', async () => {
    const directory = makeDirectory();
    const job = run(directory, 'cat late', {
      argumentFiles: [encodeArgumentFile('late', { ctimeNs: 1n })],
    });
    writeFileSync(join(directory, 'late'), 'text');
    expect(await job.finalFrame()).toEqual({ type: 'exited', status: 0 });
    expect(job.output(1).toString()).toBe('text');
  });

  it('fails the command if a file never appears', async () => {
    const argumentFiles = [encodeArgumentFile('never', { bytes: 7n })];
    const finalFrame = await run(makeDirectory(), 'echo started', { argumentFiles }).finalFrame();
    expect(finalFrame).toMatchObject({ type: 'failed', reason: 'incoherent' });
    expect(finalFrame).toHaveProperty(
      'message',
      expect.stringMatching(
        /^never differs between the local and the remote node: expected 7 bytes modified .*, found no such file, after 1\.0 s/,
      ),
    );
  });
});
