/** Keeps this process's inherited file descriptors out of its children. */
import { readdirSync } from 'node:fs';
import { readText } from '../read-files.ts';

/** O_CLOEXEC in the octal flags of fdinfo. Node.js sets it on every file that it opens itself. */
const CLOSE_ON_EXEC = 0o2000000;

/**
 * Returns entries for the `stdio` option of `spawn`, starting at descriptor `firstDescriptor`. In
 * place of each descriptor that this process inherited, the child gets `replacement`, such as a
 * descriptor for /dev/null.
 *
 * A long-running child must not hold the inherited descriptors, because one could be a lock, or a
 * pipe that another process reads until EOF.
 *
 * Simply closing them in this process is not safe. Other Node.js threads open some files without
 * O_CLOEXEC, such as the one that NODE_EXTRA_CA_CERTS names, so those files look inherited. If this
 * process closed such a descriptor, the thread would later close it again, when its number may
 * already refer to another file.
 */
export function stdioWithoutInheritedDescriptors(
  firstDescriptor: number,
  replacement: number,
): (number | 'ignore')[] {
  const inherited = readdirSync('/proc/self/fd').map(Number).filter(isInherited);
  const lastDescriptor = Math.max(...inherited);
  const entries: (number | 'ignore')[] = [];
  for (let descriptor = firstDescriptor; descriptor <= lastDescriptor; descriptor += 1) {
    entries.push(inherited.includes(descriptor) ? replacement : 'ignore');
  }
  return entries;
}

function isInherited(descriptor: number): boolean {
  // The descriptor of the directory listing itself is already closed.
  const flags = /^flags:\s*([0-7]+)/m.exec(readText(`/proc/self/fdinfo/${descriptor}`) ?? '')?.[1];
  return flags !== undefined && (Number.parseInt(flags, 8) & CLOSE_ON_EXEC) === 0;
}
