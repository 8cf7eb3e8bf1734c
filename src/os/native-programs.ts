/**
 * Locates dsh's native programs in the installation directory. PATH is not searched, because it may
 * lead to an unrelated program named `dsh`.
 */
import { machine } from 'node:os';
import { dirname, join } from 'node:path';

/**
 * Returns the path of a native program that was installed with this version, for the local
 * architecture.
 */
export function findNativeProgram(
  name: 'dsh' | 'dsh-addon.node' | 'dsh-files' | 'dsh-node' | 'dsh-transport',
): string {
  return join(dirname(process.argv[1]!), machine(), name);
}
