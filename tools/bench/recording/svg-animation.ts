/**
 * Screens of a terminal as an animated SVG. The frames lie side by side on a strip, which moves on by
 * a frame at a time. Viewers without CSS animation show the last frame.
 */

export interface Frame {
  /** The lines of each screen, from top to bottom. */
  readonly screens: readonly (readonly string[])[];
  readonly ms: number;
}

const FONT_SIZE = 16;
/** Monospaced fonts are about so wide. Each run of text starts at its column, whatever the font. */
const COLUMN = 9.6;
const ROW = 19;
const BASELINE = 14;
const WIDTH = 800;
const MARGIN = 16;
/** From one frame to the next: a font that is wider than COLUMN must not reach into the next one. */
const PITCH = 1000;

export function drawFilm(title: string, frames: readonly Frame[]): string {
  const [first] = frames;
  if (!first) throw new Error('a film without frames');
  const rows = first.screens.flat().length + first.screens.length - 1;
  const height = rows * ROW + 2 * MARGIN;
  const lines = collectLines(frames);
  const strip = frames.map(({ screens }, index) => drawFrame(screens, index * PITCH, lines));
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}">`,
    `<title>${title}</title>`,
    `<style>${animate(frames)}${appearance}</style>`,
    `<defs>${[...lines].map(([line, id]) => drawLine(line, id)).join('')}</defs>`,
    `<rect x=".5" y=".5" width="${WIDTH - 1}" height="${height - 1}" rx="8"/>`,
    `<g id="film" transform="translate(${(1 - frames.length) * PITCH})">`,
    ...strip,
    '</g></svg>\n',
  ].join('\n');
}

/** GitHub's colours for both schemes. */
const appearance = `
text{font:${FONT_SIZE}px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre;fill:#1f2328}
rect{fill:#f6f8fa;stroke:#d1d9e0}path{stroke:#d1d9e0}
.bold{font-weight:bold}.dim{fill:#59636e}.red{fill:#cf222e}.green{fill:#1a7f37}.yellow{fill:#9a6700}.blue{fill:#0969da}.magenta{fill:#8250df}.cyan{fill:#1b7c83}
@media(prefers-color-scheme:dark){
text{fill:#e6edf3}rect{fill:#0d1117;stroke:#3d444d}path{stroke:#3d444d}
.dim{fill:#9198a1}.red{fill:#ff7b72}.green{fill:#3fb950}.yellow{fill:#d29922}.blue{fill:#58a6ff}.magenta{fill:#bc8cff}.cyan{fill:#39c5cf}
}
@media(prefers-reduced-motion:reduce){#film{animation:none}}
`;

function animate(frames: readonly Frame[]): string {
  const totalMs = frames.reduce((sum, { ms }) => sum + ms, 0);
  let startMs = 0;
  const steps = frames.map(({ ms }, index) => {
    const percent = ((100 * startMs) / totalMs).toFixed(2);
    startMs += ms;
    return `${percent}%{transform:translate(${-index * PITCH}px)}`;
  });
  const last = `to{transform:translate(${(1 - frames.length) * PITCH}px)}`;
  return `#film{animation:film ${totalMs}ms step-end infinite}\n@keyframes film{${steps.join('')}${last}}\n`;
}

/** Most lines stand in several frames, which refer to one copy. */
function collectLines(frames: readonly Frame[]): ReadonlyMap<string, string> {
  const lines = new Set(frames.flatMap(({ screens }) => screens.flat()).filter(isVisible));
  return new Map([...lines].map((line, index) => [line, `l${index.toString(36)}`]));
}

function isVisible(line: string): boolean {
  return parseStyledLine(line).length > 0;
}

function drawLine(line: string, id: string): string {
  const runs = parseStyledLine(line).map(({ column, styles, text }) => {
    const name = styles.length === 0 ? '' : ` class="${styles.join(' ')}"`;
    return `<tspan x="${Number((MARGIN + column * COLUMN).toFixed(1))}"${name}>${escapeText(text)}</tspan>`;
  });
  return `<text id="${id}">${runs.join('')}</text>`;
}

function escapeText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

function drawFrame(
  screens: Frame['screens'],
  left: number,
  lines: ReadonlyMap<string, string>,
): string {
  let row = 0;
  const parts = screens.map((screen, index) => {
    const rule = index === 0 ? '' : drawRule(row++);
    return rule + screen.map((line) => placeLine(lines.get(line), row++)).join('');
  });
  return `<g transform="translate(${left})">${parts.join('')}</g>`;
}

function drawRule(row: number): string {
  return `<path d="M0 ${MARGIN + (row + 0.5) * ROW}H${WIDTH}"/>`;
}

function placeLine(id: string | undefined, row: number): string {
  return id === undefined ? '' : `<use href="#${id}" y="${MARGIN + row * ROW + BASELINE}"/>`;
}

interface Run {
  readonly column: number;
  readonly styles: readonly Style[];
  readonly text: string;
}

type Style = (typeof colours)[number] | 'bold' | 'dim';

const colours = ['red', 'green', 'yellow', 'blue', 'magenta', 'cyan'] as const;

/**
 * A line of a terminal, with the escape sequences that tmux writes for its colours, as runs of one style each. Characters beyond ASCII are a run of their own: they may come from another
 * font, in which they have another width.
 */
export function parseStyledLine(line: string): readonly Run[] {
  const runs: Run[] = [];
  let styles: readonly Style[] = [];
  let column = 0;
  // The first part has no sequence before it.
  for (const part of `m${line}`.split('\u001B[')) {
    const end = part.indexOf('m');
    styles = part.slice(0, end).split(';').map(Number).reduce(applyCode, styles);
    for (const [text] of part.slice(end + 1).matchAll(/[ -~]+|[^ -~]+/g)) {
      const indent = text.length - text.trimStart().length;
      if (text.trim() !== '') runs.push({ column: column + indent, styles, text: text.trim() });
      column += text.length;
    }
  }
  return runs;
}

/** Select Graphic Rendition, ECMA-48. What it does not know leaves the styles as they are. */
function applyCode(styles: readonly Style[], code: number): readonly Style[] {
  if (code === 0) return [];
  if (code === 1) return [...styles, 'bold'];
  if (code === 2) return [...styles, 'dim'];
  const isColour = (style: Style): boolean => style !== 'bold' && style !== 'dim';
  const others = styles.filter((style) => !isColour(style));
  if (code === 39) return others;
  const colour = colours[code - 31];
  return colour ? [...others, colour] : styles;
}
