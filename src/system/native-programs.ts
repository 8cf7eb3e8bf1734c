/** Locates the native programs by installation path, because PATH may have an unrelated `dsh`. */
import { machine } from 'node:os';
import { dirname, join } from 'node:path';

/** Returns the path of a program of this version. */
export function findNativeProgram(name: 'dsh' | 'dsh-files' | 'dsh-node'): string {
  return join(dirname(process.argv[1]!), machine(), name);
}
