/** Tests the rendering of the README's animation, with fake terminal frames. */
import { expect, it } from 'vitest';
import {
  renderAnimation,
  parseStyledLine,
} from '../../../../../tools/bench/recording/svg-animation.ts';

const screens = (text: string): readonly (readonly string[])[] => [[text, ''], ['below']];

it('shows each frame for its duration, and the last frame if animation is disabled', () => {
  const svg = renderAnimation('title', [
    { screens: screens('a < b'), ms: 1_000 },
    { screens: screens('two'), ms: 3_000 },
  ]);
  expect(svg).toContain('animation:film 4000ms step-end infinite');
  expect(svg).toContain('0.00%{transform:translate(0px)}25.00%{transform:translate(-1000px)}');
  expect(svg).toContain('<g id="film" transform="translate(-1000)">');
  expect(svg).toContain('>a &lt; b</tspan>');
  // Both frames refer to a single copy of the line.
  expect(svg.match(/>below</g)).toHaveLength(1);
});

it('parses colors, and tracks the column after non-ASCII characters', () => {
  expect(parseStyledLine('\u001B[1mnode\u001B[0m  \u001B[32m██░\u001B[39m  ok')).toEqual([
    { column: 0, styles: ['bold'], text: 'node' },
    { column: 6, styles: ['green'], text: '██░' },
    { column: 11, styles: [], text: 'ok' },
  ]);
});
