/** Checks that `npm run bench -- report` can update the table of every benchmark. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { writeReport } from '../../../../tools/bench/report.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

it('finds markers in docs/benchmarks.md for every benchmark', async () => {
  const source = readFileSync(join(projectDirectory, 'tools/bench/main.ts'), 'utf8');
  const names = [...source.matchAll(/^ {2}(\w+): bench\w+,$/gm)].map((match) => match[1]!);
  expect(names.length).toBeGreaterThan(5);
  const file = join(directory, 'rows.json');
  // The last name has no markers, so the page is not modified.
  writeFileSync(file, JSON.stringify([...names, 'missing'].map((bench) => ({ bench }))));
  await expect(writeReport([file])).rejects.toThrow(
    /^docs\/benchmarks\.md has no markers for missing$/,
  );
});
