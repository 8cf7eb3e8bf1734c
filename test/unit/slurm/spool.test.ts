/** Tests how the spool's JSON lines files are read. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { environmentSchema, runSchema } from '../../../src/slurm/job.ts';
import { readJsonLines, spoolDirectory } from '../../../src/slurm/spool.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();
const run = { position: 0, state: 'RUNNING', restarts: 0 };

function write(...lines: readonly string[]): string {
  const path = join(directory, 'records');
  writeFileSync(path, lines.join('\n'));
  return path;
}

test('a line that a full disk has truncated is skipped', () => {
  expect(readJsonLines(write('', '{"position":0,"sta', JSON.stringify(run)), runSchema)).toEqual([
    run,
  ]);
});

test('an invalid record is an error that names the file, the field and the remedy', () => {
  const path = write(JSON.stringify({ ...run, state: 'ASLEEP' }));
  const read = () => readJsonLines(path, runSchema);
  expect(read).toThrow(`${path} is damaged or was written by another version of dsh (state: `);
  expect(read).toThrow(`then remove ${spoolDirectory}`);
});

test('a run that lacks a required field is rejected, not read as unfinished', () => {
  const path = write(JSON.stringify({ state: 'COMPLETED', restarts: 0 }));
  expect(() => readJsonLines(path, runSchema)).toThrow('(position: missing)');
});

test('environment variables are preserved, whatever their names', () => {
  const text = '{"constructor":"a","prototype":"b","__proto__":"c"}';
  expect(JSON.stringify(readJsonLines(write(text), environmentSchema)[0])).toBe(text);
});
