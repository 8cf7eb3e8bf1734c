/** Each benchmark has a place in the documents, and `tools/bench/report.ts` finds it. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { describeRuns } from '../../../../tools/bench/growth.ts';
import { drawGrowth } from '../../../../tools/bench/picture.ts';
import { writeReport } from '../../../../tools/bench/report.ts';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import { createTemporaryFolder } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryFolder();

it('has marks for every benchmark', async () => {
  const source = readFileSync(join(projectDirectory, 'tools/bench/main.ts'), 'utf8');
  const names = [...source.matchAll(/^ {2}(\w+): bench\w+,$/gm)].map((match) => match[1]!);
  expect(names.length).toBeGreaterThan(5);
  const file = join(directory, 'rows.json');
  // The last one has no marks, so nothing is written.
  writeFileSync(file, JSON.stringify([...names, 'missing'].map((bench) => ({ bench }))));
  await expect(writeReport([file])).rejects.toThrow(/^no page has marks for missing$/);
});

it('draws a point for each number of nodes', () => {
  const runs = [2, 4, 8].map((nodes) => ({ nodes, busy: nodes / 2, callerMs: 3 }));
  const picture = drawGrowth([...describeRuns(0.3, runs), ...describeRuns(2, runs)]);
  expect(picture.match(/<circle /g)).toHaveLength(2 * runs.length);
  expect(picture).toContain('>compiles of 0.3 s</text>');
  expect(picture).not.toContain('NaN');
});
