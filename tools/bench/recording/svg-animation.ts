/**
 * Renders terminal frames as an animated SVG. The frames lie side by side on a strip, which a CSS
 * animation shifts by one frame at a time. Viewers without CSS animation show the last frame.
 */

/** The contents of the terminals at one moment. */
export interface Frame {
  /** The lines of each screen, from top to bottom. */
  readonly screens: readonly (readonly string[])[];
  /** How long the frame is shown. */
  readonly ms: number;
}

const FONT_SIZE = 16;
/**
 * The approximate width of a monospaced character, in pixels. Each piece of text (`TextRun`) is
 * positioned at its own column, so the actual font does not matter.
 */
const COLUMN_WIDTH = 9.6;
const ROW_HEIGHT = 19;
/** The distance from the top of a row to the baseline of its text. */
const BASELINE = 14;
const WIDTH = 800;
const MARGIN = 16;
/**
 * The distance between the left edges of adjacent frames. It exceeds WIDTH, so that text in a wider
 * font cannot spill into the next frame.
 */
const FRAME_SPACING = 1000;

/**
 * Returns the SVG document for `frames`.
 *
 * @throws If `frames` is empty.
 */
export function renderAnimation(title: string, frames: readonly Frame[]): string {
  const [first] = frames;
  if (!first) throw new Error('cannot render an animation without frames');
  const rows = first.screens.flat().length + first.screens.length - 1;
  const height = rows * ROW_HEIGHT + 2 * MARGIN;
  const lineIds = assignLineIds(frames);
  const strip = frames.map(({ screens }, index) =>
    drawFrame(screens, index * FRAME_SPACING, lineIds),
  );
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" viewBox="0 0 ${WIDTH} ${height}">`,
    `<title>${title}</title>`,
    `<style>${formatAnimationCss(frames)}${appearanceCss}</style>`,
    `<defs>${[...lineIds].map(([line, id]) => drawLine(line, id)).join('')}</defs>`,
    `<rect x=".5" y=".5" width="${WIDTH - 1}" height="${height - 1}" rx="8"/>`,
    `<g id="film" transform="translate(${(1 - frames.length) * FRAME_SPACING})">`,
    ...strip,
    '</g></svg>\n',
  ].join('\n');
}

/** GitHub's colors for the light and the dark theme. */
const appearanceCss = `
text{font:${FONT_SIZE}px ui-monospace,SFMono-Regular,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre;fill:#1f2328}
rect{fill:#f6f8fa;stroke:#d1d9e0}path{stroke:#d1d9e0}
.bold{font-weight:bold}.dim{fill:#59636e}.red{fill:#cf222e}.green{fill:#1a7f37}.yellow{fill:#9a6700}.blue{fill:#0969da}.magenta{fill:#8250df}.cyan{fill:#1b7c83}
@media(prefers-color-scheme:dark){
text{fill:#e6edf3}rect{fill:#0d1117;stroke:#3d444d}path{stroke:#3d444d}
.dim{fill:#9198a1}.red{fill:#ff7b72}.green{fill:#3fb950}.yellow{fill:#d29922}.blue{fill:#58a6ff}.magenta{fill:#bc8cff}.cyan{fill:#39c5cf}
}
@media(prefers-reduced-motion:reduce){#film{animation:none}}
`;

function formatAnimationCss(frames: readonly Frame[]): string {
  const totalMs = frames.reduce((sum, { ms }) => sum + ms, 0);
  let startMs = 0;
  const steps = frames.map(({ ms }, index) => {
    const percent = ((100 * startMs) / totalMs).toFixed(2);
    startMs += ms;
    return `${percent}%{transform:translate(${-index * FRAME_SPACING}px)}`;
  });
  const last = `to{transform:translate(${(1 - frames.length) * FRAME_SPACING}px)}`;
  return `#film{animation:film ${totalMs}ms step-end infinite}\n@keyframes film{${steps.join('')}${last}}\n`;
}

/**
 * Assigns an ID to each distinct line. Most lines appear in several frames, so the SVG defines each
 * line once, and the frames refer to it by ID.
 */
function assignLineIds(frames: readonly Frame[]): ReadonlyMap<string, string> {
  const lines = new Set(frames.flatMap(({ screens }) => screens.flat()).filter(isVisible));
  return new Map([...lines].map((line, index) => [line, `l${index.toString(36)}`]));
}

function isVisible(line: string): boolean {
  return parseStyledLine(line).length > 0;
}

function drawLine(line: string, id: string): string {
  const runs = parseStyledLine(line).map(({ column, styles, text }) => {
    const classAttribute = styles.length === 0 ? '' : ` class="${styles.join(' ')}"`;
    return `<tspan x="${Number((MARGIN + column * COLUMN_WIDTH).toFixed(1))}"${classAttribute}>${escapeText(text)}</tspan>`;
  });
  return `<text id="${id}">${runs.join('')}</text>`;
}

function escapeText(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;');
}

function drawFrame(
  screens: Frame['screens'],
  left: number,
  lineIds: ReadonlyMap<string, string>,
): string {
  const rows: string[] = [];
  for (const [index, screen] of screens.entries()) {
    if (index > 0) rows.push(drawSeparator(rows.length));
    for (const line of screen) rows.push(drawLineReference(lineIds.get(line), rows.length));
  }
  return `<g transform="translate(${left})">${rows.join('')}</g>`;
}

function drawSeparator(row: number): string {
  return `<path d="M0 ${MARGIN + (row + 0.5) * ROW_HEIGHT}H${WIDTH}"/>`;
}

function drawLineReference(id: string | undefined, row: number): string {
  return id === undefined ? '' : `<use href="#${id}" y="${MARGIN + row * ROW_HEIGHT + BASELINE}"/>`;
}

/** A piece of a line in which all characters have the same style. */
interface TextRun {
  readonly column: number;
  readonly styles: readonly Style[];
  readonly text: string;
}

type Style = (typeof colors)[number] | 'bold' | 'dim';

const colors = ['red', 'green', 'yellow', 'blue', 'magenta', 'cyan'] as const;

/**
 * Splits a terminal line with tmux's color escape sequences into runs of one style each. Non-ASCII
 * characters form separate runs, because a fallback font may give them a different width.
 */
export function parseStyledLine(line: string): readonly TextRun[] {
  const runs: TextRun[] = [];
  let styles: readonly Style[] = [];
  let column = 0;
  // After the split, each part starts with the codes of an escape sequence, followed by `m` and the
  // text. The first part has no escape sequence, so prepend an `m` to give it the same form.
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

/** Applies one SGR (Select Graphic Rendition) code of ECMA-48. Ignores unknown codes. */
function applyCode(styles: readonly Style[], code: number): readonly Style[] {
  if (code === 0) return [];
  if (code === 1) return [...styles, 'bold'];
  if (code === 2) return [...styles, 'dim'];
  const isColor = (style: Style): boolean => style !== 'bold' && style !== 'dim';
  const others = styles.filter((style) => !isColor(style));
  if (code === 39) return others;
  const color = colors[code - 31];
  return color ? [...others, color] : styles;
}
