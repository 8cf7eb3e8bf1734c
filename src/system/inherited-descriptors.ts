/** The open files that this program got from its parent. */
import { readdirSync, readFileSync } from 'node:fs';

/** O_CLOEXEC in the octal flags of fdinfo. Node sets it on all files that it opens itself. */
const CLOSE_ON_EXEC = 0o2000000;

/**
 * A program that keeps running must not hold its parent's open files. One could be a lock, or a
 * pipe that another process reads to its end.
 *
 * Returns the entries of `stdio` from `first` on, for a child that shall hold `replacement` in place of each
 * file that this program inherited.
 *
 * Closing the files is not safe. Other threads of Node.js open some without O_CLOEXEC, such as that
 * of NODE_EXTRA_CA_CERTS, and would then close a number that belongs to another file.
 */
export function replaceInheritedFiles(first: number, replacement: number): (number | 'ignore')[] {
  const inherited = readdirSync('/proc/self/fd').map(Number).filter(isInherited);
  const count = Math.max(first, ...inherited.map((descriptor) => descriptor + 1)) - first;
  return Array.from({ length: count }, (_, index) =>
    inherited.includes(first + index) ? replacement : 'ignore',
  );
}

function isInherited(descriptor: number): boolean {
  try {
    const text = readFileSync(`/proc/self/fdinfo/${descriptor}`, 'utf8');
    const flags = /^flags:\s*([0-7]+)/m.exec(text)?.[1];
    return flags !== undefined && (Number.parseInt(flags, 8) & CLOSE_ON_EXEC) === 0;
  } catch {
    // This is the descriptor of the listing itself, which is already closed.
    return false;
  }
}
