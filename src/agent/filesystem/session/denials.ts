/** Explains the accesses that the export policy has denied. */
import { dirname } from 'node:path';
import type { deniedActions } from '../../../core/wire/file-server.ts';

interface Denial {
  readonly action: (typeof deniedActions)[number];
  readonly path: string;
}

/** Parses the `ACTION PATH` of a `denied` or `refused` event. */
export function parseDenial(event: string): Denial {
  const separator = event.indexOf(' ');
  return {
    action: event.slice(0, separator) as Denial['action'],
    path: event.slice(separator + 1),
  };
}

/** Says what was denied. */
export function describeDenial({ action, path }: Denial): string {
  return `remote commands may not ${action === 'set-id' ? 'set the setuid or setgid bit of' : action} ${path}`;
}

/** Says how the user can permit it. */
export function describeDenialFix({ action, path }: Denial, isRecipe: boolean): string {
  const allowed = action === 'replace' ? dirname(path) : path;
  if (isRecipe) return `set DSH_LOCAL=1 for the recipe, or add ${allowed} to DSH_ALLOW`;
  const quoted = /[ "$&()*;<>?[\\`|]/.test(path) ? `'${allowed}'` : allowed;
  return `to permit it, pass --allow ${quoted} or add it to DSH_ALLOW`;
}
