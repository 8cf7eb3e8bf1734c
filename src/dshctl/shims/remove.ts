/** `dshctl shims remove`. */
import { exitStatuses } from '../exit-status.ts';
import { printLines, reportError } from '../output.ts';
import { planAgentSettings } from './agent-settings.ts';
import { resolveLinks } from './files.ts';
import type { ShimKind } from './kinds.ts';
import { type Manifest, visitManifests } from './manifest.ts';
import { uninstallShims } from './shim-set.ts';

/**
 * Removes the shims of these kinds, or only those in `dir`, and returns the exit status. One failure
 * does not stop the rest. Finding none is not an error.
 */
export function removeShims(kinds: readonly ShimKind[], dir: string | undefined): number {
  const wanted = dir === undefined ? undefined : resolveLinks(dir);
  const selected: Manifest[] = [];
  let status = visitManifests(kinds, (manifest) => {
    if (wanted === undefined || resolveLinks(manifest.directory) === wanted)
      selected.push(manifest);
  });
  const steps = selected.map((manifest) => () => removeSet(manifest));
  // The settings may still refer to shims whose manifest the user has deleted.
  if (
    dir === undefined &&
    kinds.includes('agents') &&
    !selected.some(({ kind }) => kind === 'agents')
  ) {
    steps.push(disableAgents);
  }
  const lines: string[] = [];
  for (const step of steps) {
    try {
      lines.push(...step());
    } catch (error) {
      status = reportError(error);
    }
  }
  const isNothingFound = lines.length === 0 && status === exitStatuses.done;
  printLines(isNothingFound ? ['There are no such shims; see dshctl shims list'] : lines);
  return status;
}

function removeSet(manifest: Manifest): readonly string[] {
  // Settings first: if they cannot be edited, the files that they refer to must stay.
  const settingsLines = manifest.kind === 'agents' ? disableAgents() : [];
  const kept = uninstallShims(manifest);
  return [
    ...settingsLines,
    `Removed the shims for ${manifest.kind} from ${manifest.directory}`,
    ...kept.map((path) => `Kept ${path}, which was modified`),
  ];
}

function disableAgents(): readonly string[] {
  return planAgentSettings(undefined)();
}
