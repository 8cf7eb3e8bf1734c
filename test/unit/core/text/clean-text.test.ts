/** Tests how untrusted text is shortened and sanitized. */
import { expect, test } from 'vitest';
import { cleanText } from '../../../../src/core/text/clean-text.ts';

test.each([
  ['a text of the greatest length', 'abcde', 5, 'abcde'],
  ['a longer text', 'abcdef', 5, 'abcd…'],
  ['a cut within a character', 'abc😀d', 5, 'abc…'],
  ['a cut within a joined emoji', 'a👩‍🔬b', 6, 'a👩…'],
  ['a joined emoji', '👩‍🔬', 9, '👩‍🔬'],
  ['a joiner between letters', 'a\u200db', 9, 'a?b'],
  ['control characters', 'a\n\x1b\u202e', 9, 'a???'],
])('cleanText handles %s', (_title, text, charactersMax, expected) => {
  expect(cleanText(text, charactersMax)).toBe(expected);
});
