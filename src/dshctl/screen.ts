/** Detects the capabilities of stdout: whether it is a terminal, its width, color and UTF-8. */
import { styleText } from 'node:util';
import { plainOutput, type OutputTarget } from '../core/text/text-table.ts';

/** How tables and bars are to be rendered on stdout. */
export interface Screen extends OutputTarget {
  readonly isTerminal: boolean;
  /** The characters for bars and sparklines: Unicode if the locale supports it, otherwise ASCII. */
  readonly bar: { readonly full: string; readonly empty: string; readonly heights: string };
}

/** Returns the capabilities of an output stream, honoring NO_COLOR and the locale. */
export function detectScreen(
  environment: NodeJS.ProcessEnv = process.env,
  { isTTY, columns }: { readonly isTTY?: boolean; readonly columns?: number } = process.stdout,
): Screen {
  const bar = hasUtf8(environment) ? unicodeBar : asciiBar;
  if (!isTTY) return { ...plainOutput, isTerminal: false, bar };
  const paint = environment['NO_COLOR'] ? plainOutput.paint : styleText;
  return { columns: columns || COLUMNS_DEFAULT, paint, isTerminal: true, bar };
}

const COLUMNS_DEFAULT = 80;
const unicodeBar = { full: '█', empty: '░', heights: ' ▁▂▃▄▅▆▇█' };
const asciiBar = { full: '#', empty: '.', heights: ' .:-=+*#@' };

function hasUtf8({ LC_ALL, LC_CTYPE, LANG }: NodeJS.ProcessEnv): boolean {
  return /utf-?8/i.test(LC_ALL || LC_CTYPE || LANG || '');
}
