/** Explains the accesses that the export policy has denied. */
import { dirname } from 'node:path';
import type { deniedActions } from '../../../core/wire/file-server.ts';

interface Denial {
  readonly problem: string;
  readonly fix: string;
  /** The path of the file, if a read was denied. */
  readonly unreadablePath: string | undefined;
}

/** Explains the `ACTION PATH` of a `denied` or `refused` event: what was denied, and how to permit it. */
export function explainDenial(event: string, isRecipe: boolean): Denial {
  const action = event.slice(0, event.indexOf(' ')) as (typeof deniedActions)[number];
  const path = event.slice(action.length + 1);
  // --allow would expose all the protected files below the directory.
  if (action === 'change-access') {
    return {
      problem: `remote commands may not change the permissions of ${path}, which holds protected files`,
      fix: isRecipe ? 'set DSH_LOCAL=1 for the recipe' : 'change them locally',
      unreadablePath: undefined,
    };
  }

  const allowed = action === 'replace' ? dirname(path) : path;
  const needsQuotes = /[ "$&()*;<>?[\\`|]/.test(path);
  const quoted = needsQuotes ? `'${allowed}'` : allowed;
  const verb = action === 'set-id' ? 'set the setuid or setgid bit of' : action;
  return {
    problem: `remote commands may not ${verb} ${path}`,
    fix: isRecipe
      ? `set DSH_LOCAL=1 for the recipe, or add ${allowed} to DSH_ALLOW`
      : `to permit it, pass --allow ${quoted} or add it to DSH_ALLOW`,
    unreadablePath: action === 'read' ? path : undefined,
  };
}
