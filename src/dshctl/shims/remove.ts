/** Implements `dshctl shims remove`, which removes shims and their coding agent settings. */
import { exitStatuses } from '../exit-status.ts';
import { printLines, reportError } from '../output.ts';
import { planCodingAgentSettings } from './agent-settings.ts';
import { resolveLinks } from './files.ts';
import type { ShimKind } from './kinds.ts';
import { type Manifest, visitManifests } from './manifest.ts';
import { uninstallShims } from './shim-set.ts';

/**
 * Removes the shims of the given kinds, and returns the exit status. If `dir` is given, only the
 * shims in that directory are removed. One failure does not stop the other removals, and finding no
 * shims is not an error. With `isQuiet`, it is not even mentioned.
 */
export function removeShims(
  kinds: readonly ShimKind[],
  dir: string | undefined,
  { isQuiet = false } = {},
): number {
  const wanted = dir === undefined ? undefined : resolveLinks(dir);
  const selected: Manifest[] = [];
  let status = visitManifests(kinds, (manifest) => {
    if (wanted === undefined || resolveLinks(manifest.directory) === wanted)
      selected.push(manifest);
  });
  const steps = selected.map((manifest) => () => removeShimSet(manifest));
  // If the user has deleted the manifest (dshctl's record of the shims), the coding agents'
  // settings may still refer to those shims.
  if (
    dir === undefined &&
    kinds.includes('agents') &&
    !selected.some(({ kind }) => kind === 'agents')
  ) {
    steps.push(removeShimsFromCodingAgents);
  }
  const lines: string[] = [];
  for (const step of steps) {
    try {
      lines.push(...step());
    } catch (error) {
      status = reportError(error);
    }
  }
  const isNothingFound = lines.length === 0 && status === exitStatuses.success;
  printLines(
    isNothingFound && !isQuiet ? ['There are no such shims; see dshctl shims list'] : lines,
  );
  return status;
}

function removeShimSet(manifest: Manifest): readonly string[] {
  // Edit the coding agents' settings first. If that fails, the settings still refer to the shims,
  // so the shims must stay.
  const settingsLines = manifest.kind === 'agents' ? removeShimsFromCodingAgents() : [];
  const kept = uninstallShims(manifest);
  return [
    ...settingsLines,
    `Removed the shims for ${manifest.kind} from ${manifest.directory}`,
    ...kept.map((path) => `Kept ${path}, which was modified`),
  ];
}

function removeShimsFromCodingAgents(): readonly string[] {
  return planCodingAgentSettings(undefined)();
}
