/**
 * Tells an inherited descriptor that a command may need from a lock or a leak. Editors and terminals
 * leak files that are open for reading or for appending, so only other files count.
 */
import type { DescriptorFacts } from '../wire/command-facts.ts';
import { readCommandText } from '../wire/command.ts';
import type { Request } from '../wire/request.ts';

/** The highest descriptor that every shell can redirect. Leaked descriptors are usually above it. */
const SHELL_DESCRIPTOR_MAX = 9;
/** Captures N in `/dev/fd/N` or `/proc/self/fd/N`, also after `--option=`. */
const descriptorPath = /^(?:--[^=]*=)?\/(?:dev|proc\/self)\/fd\/(\d+)/;

/** Returns the names of the descriptors that the command needs and no runner can provide. */
export function findNeededDescriptors(request: Request): string[] {
  if (request.descriptors.length === 0) return [];
  const named = findNamedDescriptors(request);
  // A GPU job starts through a runner even on the local node, so staying there would not help.
  const mayStay = !request.isRecipe && request.only.length === 0 && !request.wait?.gpus;
  const isNeeded = (each: DescriptorFacts): boolean =>
    each.isOmitted ||
    // A two-way pipe is a socket on the node, so it cannot be opened by its path either.
    ((each.isPlaceholder || each.isTwoWayPipe) && named.includes(each)) ||
    (mayStay && each.isPlaceholder && each.isWritableFile && !each.holdsLock);
  return request.descriptors.filter(isNeeded).map(formatName);
}

/**
 * Returns the names of the placeholders that deserve a notice. EBADF alone is not enough, because
 * dash's `read` takes it for the end of the file.
 */
export function findNotablePlaceholders(descriptors: readonly DescriptorFacts[]): string[] {
  return descriptors
    .filter((each) => each.isPlaceholder && !each.isOmitted && !each.isPathOnly && !each.holdsLock)
    .filter((each) => each.number <= SHELL_DESCRIPTOR_MAX || each.isWritableFile)
    .map(formatName);
}

/** Returns an error message if the command names a descriptor, which a detached job would outlive. */
export function checkDetachable(request: Request): string | undefined {
  const named = findNamedDescriptors(request).at(-1);
  if (!named) return undefined;
  return `a detached job cannot inherit descriptor ${named.number}; open it inside the command, as with bash -c`;
}

/** Returns the descriptors that an argument names as /dev/fd/N, as after process substitution. */
function findNamedDescriptors({ command, descriptors }: Request): DescriptorFacts[] {
  const numbers = readCommandText(command).argv.map((each) => descriptorPath.exec(each)?.[1]);
  return descriptors.filter(({ number }) => numbers.includes(String(number)));
}

function formatName({ number, target }: DescriptorFacts): string {
  return `${number} (${target})`;
}
