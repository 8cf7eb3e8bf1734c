/** `dshctl shims list`. */
import { formatTable, type TextColumn } from '../../core/text/text-table.ts';
import { printJson, printLines } from '../output.ts';
import { describeScreen } from '../screen.ts';
import { readManifests, type ShimLocation } from './manifest.ts';
import { listCommands } from './shim-set.ts';

type Row = ShimLocation & { readonly commands: readonly string[] };

const columns: readonly TextColumn<Row>[] = [
  { title: 'kind', isNumber: false, text: ({ kind }) => kind },
  { title: 'directory', isNumber: false, text: ({ directory }) => directory },
  { title: 'commands', isNumber: false, text: ({ commands }) => commands.join(' ') || '-' },
];

export function listShims({ json = false }): void {
  const shims = readManifests().map((manifest) => {
    const { kind, directory } = manifest;
    return { kind, directory, commands: listCommands(manifest) };
  });
  if (json) printJson({ shims });
  else printLines(formatTable(columns, shims, describeScreen()));
}
