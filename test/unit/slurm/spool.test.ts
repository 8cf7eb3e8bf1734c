import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { environmentSchema, runSchema } from '../../../src/slurm/job.ts';
import { readLines } from '../../../src/slurm/spool.ts';
import { createTemporaryFolder } from '../../fixtures/temporary-directory.ts';

const directory = createTemporaryFolder();
const run = { at: 0, state: 'RUNNING', restarts: 0 };

function write(...lines: readonly string[]): string {
  const path = join(directory, 'records');
  writeFileSync(path, lines.join('\n'));
  return path;
}

test('a line that a full disk has cut is skipped', () => {
  expect(readLines(write('', '{"at":0,"sta', JSON.stringify(run)), runSchema)).toEqual([run]);
});

test('an invalid record is an error that names the file and the field', () => {
  const path = write(JSON.stringify({ ...run, state: 'ASLEEP' }));
  expect(() => readLines(path, runSchema)).toThrow(`${path} is damaged: state: `);
});

test('an environment keeps variables of any name', () => {
  const text = '{"constructor":"a","prototype":"b","__proto__":"c"}';
  expect(JSON.stringify(readLines(write(text), environmentSchema)[0])).toBe(text);
});
