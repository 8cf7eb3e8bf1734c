/** The parts that the benchmarks' SVG charts share. */

const THEME = `svg { --page: #fff; --stripe: #f3f5f7; --grid: #d1d9e0; --text: #1f2328;
  --dsh: #0072b2; --host: #d55e00; --other: #6e7781; --sshfs: #009e73 }
@media (prefers-color-scheme: dark) { svg { --page: #0d1117; --stripe: #171d26; --grid: #3d444d;
  --text: #e6edf3; --dsh: #56b4e9; --host: #e69f00; --other: #9198a1; --sshfs: #2fc49b } }
text { fill: var(--text) } .page { fill: var(--page) }`;

/** Returns an SVG document. `style` may use the colors of the reader's light or dark theme. */
export function drawDocument(
  [width, height]: readonly [width: number, height: number],
  style: string,
  elements: readonly string[],
): string {
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${height}" width="${width}" height="${height}" font-family="sans-serif" font-size="12">`,
    `<style>${THEME} ${style}</style>`,
    `<rect class="page" width="${width}" height="${height}"/>`,
    ...elements,
    '</svg>\n',
  ].join('\n');
}

/** Returns a text element. `text` is markup, and `y` is its baseline. */
export function drawText(x: number, y: number, text: string, anchor = 'middle'): string {
  return `<text x="${Math.round(x)}" y="${y}" text-anchor="${anchor}">${text}</text>`;
}
