/** Tests which changes to a `.gitignore` file a node may make. */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { keepsIgnoring } from '../../../src/sync/fetch/ignore-rules.ts';
import { createTemporaryDirectory } from '../../fixtures/temporary-directory.ts';

describe('a change to .gitignore', () => {
  test.each([
    ['', 'a\n', true],
    ['a\n', 'a\nb\n', true],
    ['a\nb\n', '# sorted\nb\n\na', true],
    ['a\r\n', 'a\n', true],
    ['*\n!a\n', '*\n', true],
    ['*\n!a\n', 'b\n*\n!a\nc\n', true],
    ['a\n', '', false],
    ['a', 'ab\n', false],
    ['a\n', '#a\n', false],
    ['a\n', ' a\n', false],
    ['', '!a\n', false],
    ['', '\xef\xbb\xbf!a\n', false],
    ['\xef\xbb\xbfa\n', 'b\n\xef\xbb\xbfa\n', false],
    ['!a\n*\n', '*\n!a\n', false],
    ['!a\n*\nb\n', '*\n!a\nb\n', false],
    ['!a\n*\n', '!a\n*\n!a\n', false],
  ])('from %j to %j is harmless: %s', (oldText, newText, expected) => {
    expect(keepsIgnoring(oldText, newText)).toBe(expected);
  });

  test('that is harmless never makes git list another file', { tags: ['slow'] }, async () => {
    const cwd = createTemporaryDirectory();
    const setup = 'git init -q; mkdir d; touch a b.o d/a d/b.o; echo b.o >.git/info/exclude';
    execFileSync('sh', ['-ec', setup], { cwd });
    function listUnignored(text: string): string[] {
      writeFileSync(`${cwd}/.gitignore`, text);
      const args = ['ls-files', '--others', '--exclude-standard'];
      return execFileSync('git', args, { cwd, encoding: 'utf8' }).split('\n');
    }

    const rules = fc.constantFrom('a', '/a', '*.o', 'd/', '*', '!a', '!*.o', '!d/', '#a');
    const texts = fc.array(rules, { maxLength: 4 }).map((lines) => lines.join('\n'));
    const property = fc.property(texts, texts, (oldText, newText) => {
      fc.pre(keepsIgnoring(oldText, newText));
      expect(listUnignored(oldText)).toEqual(expect.arrayContaining(listUnignored(newText)));
    });
    await fc.assert(property, { numRuns: 300 });
  });
});
