/** Checks that CI's list of tests keeps up with the promises in the documentation. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { guarantees } from '../../../tools/ci/test-list/guarantees.mjs';
import { guides } from '../../../tools/ci/test-list/guides.mjs';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

const readPage = (path: string): string => readFileSync(`${projectDirectory}/${path}`, 'utf8');

test('CI has tests for every guarantee', () => {
  const [section] = /^## Guarantees.*?^## /ms.exec(readPage('docs/guide/consistency.md'))!;
  const withoutLinks = section.replaceAll(/\[(.*?)\]\(.*?\)/g, '$1');
  expect(Object.keys(guarantees)).toEqual(withoutLinks.match(/(?<=^- \*\*)[^*]+/gm));
});

test('CI has tests for every guide', () => {
  const covered = [...Object.keys(guides), 'consistency'].map((name) => `${name}.md`);
  expect(new Set(covered)).toEqual(new Set(readdirSync(`${projectDirectory}/docs/guide`)));
});

test('CONTRIBUTING.md says when to run each area', () => {
  const [section] = /^### Areas.*?^### /ms.exec(readPage('CONTRIBUTING.md'))!;
  for (const area of readdirSync(`${projectDirectory}/test/e2e`)) {
    expect(section).toMatch(new RegExp(`[\` ]${area}[\` ][^|]*\\|$`, 'm'));
  }
});
