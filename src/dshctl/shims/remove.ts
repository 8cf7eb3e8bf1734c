/** `dshctl shims remove`. */
import { resolve } from 'node:path';
import { printLines } from '../output.ts';
import { planAgentSettings } from './agent-settings.ts';
import type { ShimKind } from './kinds.ts';
import { readManifests } from './manifest.ts';
import { uninstallShims } from './shim-set.ts';

/** Removes the shims of these kinds, or only those in `dir`. Finding none is not an error. */
export function removeShims(kinds: readonly ShimKind[], dir: string | undefined): void {
  const selected = readManifests().filter(
    ({ kind, directory }) =>
      kinds.includes(kind) && (dir === undefined || directory === resolve(dir)),
  );
  // The settings may still refer to shims whose manifest the user has deleted.
  const selectedKinds = dir === undefined ? kinds : selected.map(({ kind }) => kind);
  const lines = selectedKinds.includes('agents') ? [...planAgentSettings(undefined)()] : [];
  for (const manifest of selected) {
    const kept = uninstallShims(manifest);
    lines.push(`Removed the shims for ${manifest.kind} from ${manifest.directory}`);
    lines.push(...kept.map((path) => `Kept ${path}, which was modified`));
  }
  printLines(lines.length > 0 ? lines : ['There are no such shims; see dshctl shims list']);
}
