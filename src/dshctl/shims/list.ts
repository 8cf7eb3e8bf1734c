/** Implements `dshctl shims list`, which lists the user's shim directories. */
import { formatTable, type TextColumn } from '../../core/text/text-table.ts';
import { printJson, printLines } from '../output.ts';
import { detectScreen } from '../screen.ts';
import { shimKinds } from './kinds.ts';
import { type ShimLocation, visitManifests } from './manifest.ts';
import { listCommands } from './shim-set.ts';

type Row = ShimLocation & { readonly commands: readonly string[] };

const columns: readonly TextColumn<Row>[] = [
  { title: 'kind', text: ({ kind }) => kind },
  { title: 'directory', text: ({ directory }) => directory },
  { title: 'commands', text: ({ commands }) => commands.join(' ') || '-' },
];

/** Lists the shims whose manifests can be read, and returns the exit status. */
export function listShims({ json = false }): number {
  const shims: Row[] = [];
  const status = visitManifests(shimKinds, (manifest) => {
    const { kind, directory } = manifest;
    shims.push({ kind, directory, commands: listCommands(manifest) });
  });
  if (json) printJson({ shims });
  else printLines(formatTable(columns, shims, detectScreen()));
  return status;
}
