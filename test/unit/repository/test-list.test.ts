/** Checks that CI's list of tests keeps up with the promises in the documentation. */
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { guarantees } from '../../../tools/ci/test-list/guarantees.mjs';
import { guides } from '../../../tools/ci/test-list/guides.mjs';
import { projectDirectory } from '../../../tools/lab/project-paths.ts';

const readPage = (path: string): string => readFileSync(`${projectDirectory}/${path}`, 'utf8');

test('CI has tests for every guarantee', () => {
  const [section] = /^## Guarantees.*?^## /ms.exec(readPage('docs/mount.md'))!;
  const withoutLinks = section.replaceAll(/\[(.*?)\]\(.*?\)/g, '$1');
  expect(Object.keys(guarantees)).toEqual(withoutLinks.match(/(?<=^- \*\*)[^*]+/gm));
});

const chapters = readdirSync(`${projectDirectory}/docs`).filter((name) => name.endsWith('.md'));

test('CI has tests for every chapter that has an example', () => {
  const others = ['benchmarks', 'comparison', 'glossary', 'risks'];
  const covered = [...Object.keys(guides), ...others].map((name) => `${name}.md`);
  expect(new Set(covered)).toEqual(new Set(chapters));
});

test("the README's table lists every chapter", () => {
  const [table] = /^## Manual.*?^## /ms.exec(readPage('README.md'))!;
  expect(chapters.filter((name) => !table.includes(`(docs/${name})`))).toEqual([]);
});

test('CONTRIBUTING.md says when to run each area', () => {
  const [section] = /^### Areas.*?^### /ms.exec(readPage('CONTRIBUTING.md'))!;
  for (const area of readdirSync(`${projectDirectory}/test/e2e`)) {
    expect(section).toMatch(new RegExp(`[\` ]${area}[\` ][^|]*\\|$`, 'm'));
  }
});
