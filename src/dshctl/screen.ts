/** Describes stdout: a terminal with a width and colours, or a file or pipe. */
import { styleText } from 'node:util';
import { plainSheet, type Sheet } from '../core/text/text-table.ts';

export interface Screen extends Sheet {
  readonly isTerminal: boolean;
  /** Characters for bars that the locale supports. */
  readonly bar: { readonly full: string; readonly empty: string; readonly heights: string };
}

export function describeScreen(
  environment: NodeJS.ProcessEnv = process.env,
  { isTTY, columns }: { readonly isTTY?: boolean; readonly columns?: number } = process.stdout,
): Screen {
  const bar = hasUtf8(environment) ? blocks : letters;
  if (!isTTY) return { ...plainSheet, isTerminal: false, bar };
  const paint = environment['NO_COLOR'] ? plainSheet.paint : styleText;
  return { columns: columns || COLUMNS_DEFAULT, paint, isTerminal: true, bar };
}

const COLUMNS_DEFAULT = 80;
const blocks = { full: '█', empty: '░', heights: ' ▁▂▃▄▅▆▇█' };
const letters = { full: '#', empty: '.', heights: ' .:-=+*#@' };

function hasUtf8({ LC_ALL, LC_CTYPE, LANG }: NodeJS.ProcessEnv): boolean {
  return /utf-?8/i.test(LC_ALL || LC_CTYPE || LANG || '');
}
