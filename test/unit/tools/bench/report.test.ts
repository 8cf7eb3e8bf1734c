/** Tests `npm run bench -- report` on a copy of the documentation. */
import { cpSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it } from 'vitest';
import { writeReport } from '../../../../tools/bench/report.ts';
import { makeRow } from '../../../../tools/bench/result-row.ts';
import { median } from '../../../../tools/bench/statistics.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const docs = join(projectDirectory, 'docs');
const copy = createTemporaryDirectory();
const read = (directory: string, file: string) => readFileSync(join(directory, file), 'utf8');

beforeEach(() => cpSync(docs, copy, { recursive: true }));

it('stores a run, and shows its first measurement with its conditions', async () => {
  const rows = [makeRow(['dispatch', 'dsh true'], median([1, 2, 3]), 'ms', { ssh: median([40]) })];
  const run = { command: 'npm run bench -- dispatch', date: '1998-01-02', system: 'i486', rows };
  const skippedRun = { ...run, rows: [] };
  writeFileSync(join(copy, 'new.json'), JSON.stringify([run, skippedRun]));
  await writeReport([join(copy, 'new.json')], copy);

  expect(JSON.parse(read(copy, 'benchmarks/dispatch.json'))).toEqual([run]);
  expect(read(copy, 'benchmarks.md').replaceAll(/ +/g, ' ')).toContain(
    '| **dsh true** | **2.00 ms (1.00 to 3.00)** |\n| ssh | 40.0 ms |\n\n' +
      '`npm run bench -- dispatch; 1998-01-02; i486`',
  );
});

it('finds the published tables and charts in step with the data', { tags: ['slow'] }, async () => {
  const files = readdirSync(join(docs, 'benchmarks')).map((name) => join(docs, 'benchmarks', name));
  await writeReport(files, copy);
  const charts = readdirSync(join(copy, 'images'))
    .filter((name) => name.endsWith('.svg'))
    .map((name) => `images/${name}`);
  for (const file of ['benchmarks.md', ...charts]) expect(read(docs, file)).toBe(read(copy, file));
});
