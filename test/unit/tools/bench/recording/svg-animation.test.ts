/** The animated picture of the README, from screens that a test makes up. */
import { expect, it } from 'vitest';
import { drawFilm, parseStyledLine } from '../../../../../tools/bench/recording/svg-animation.ts';

const screens = (text: string): readonly (readonly string[])[] => [[text, ''], ['below']];

it('shows each frame for its time, and the last one where nothing moves', () => {
  const picture = drawFilm('title', [
    { screens: screens('a < b'), ms: 1_000 },
    { screens: screens('two'), ms: 3_000 },
  ]);
  expect(picture).toContain('animation:film 4000ms step-end infinite');
  expect(picture).toContain('0.00%{transform:translate(0px)}25.00%{transform:translate(-1000px)}');
  expect(picture).toContain('<g id="film" transform="translate(-1000)">');
  expect(picture).toContain('>a &lt; b</tspan>');
  // Both frames show the one copy.
  expect(picture.match(/>below</g)).toHaveLength(1);
});

it('keeps colours, and the column of what follows characters of another width', () => {
  expect(parseStyledLine('\u001B[1mnode\u001B[0m  \u001B[32m██░\u001B[39m  ok')).toEqual([
    { column: 0, styles: ['bold'], text: 'node' },
    { column: 6, styles: ['green'], text: '██░' },
    { column: 11, styles: [], text: 'ok' },
  ]);
});
