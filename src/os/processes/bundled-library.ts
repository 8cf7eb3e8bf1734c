/** Keeps the libatomic that `native/common/installation.c` may preload from all other programs. */
import { LIBATOMIC_PRELOAD } from '../../core/names.ts';

/** Returns the user's own value of LD_PRELOAD, which is undefined if only dsh has set the variable. */
export function removeBundledLibrary(preload: string | undefined): string | undefined {
  if (preload === LIBATOMIC_PRELOAD) return undefined;
  const prefix = `${LIBATOMIC_PRELOAD}:`;
  return preload?.startsWith(prefix) ? preload.slice(prefix.length) : preload;
}
