/** Undoes the renaming of environment variables by `native/common/installation.c`. */
import { HIDDEN_VARIABLE_PREFIX } from '../../core/names.ts';

/** Restores settings such as NODE_OPTIONS, for the user's commands and remote shell to inherit. */
export function restoreHiddenVariables(): void {
  for (const [name, value] of Object.entries(process.env)) {
    if (!name.startsWith(HIDDEN_VARIABLE_PREFIX)) continue;
    process.env[name.slice(HIDDEN_VARIABLE_PREFIX.length)] = value;
    delete process.env[name];
  }
}
