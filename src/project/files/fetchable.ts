/** Decides which of a node's entries can be fetched at all. This file touches no filesystem. */
import { dirname, isAbsolute, join, relative, resolve } from 'node:path';
import type { Entry, LinkEntry } from './entry.ts';

const FORBIDDEN_NAME = /(?:^|\/)(?:\.{0,2}|\.git[. ]*|git~1|\.dsh-fetch-\w+)(?:\/|$)|\0/i;
/**
 * The pattern of the names that rsync 3.5 requests, and then rejects as unrequested, which ends the
 * transfer.
 */
const ESCAPED_WILDCARD = /\\[*?[\]]/;
/** The longest name to request. rsync 3.5 also fails on lists with several names of over 2 KiB. */
const NAME_BYTES_MAX = 2000;

/**
 * Returns why an entry cannot be fetched, if there is a reason.
 *
 * @param remoteRoot The absolute path of the project's copy on the node.
 */
export function explainSkip(remoteRoot: string, entry: Entry): string | undefined {
  const { name, kind } = entry;
  const problem = findNameProblem(entry);
  if (problem) return `${problem}; copy it from ${resolve(remoteRoot, name)} on the node`;
  if (kind === 'other') return 'it is a special file, unreadable, or not named in UTF-8';
  return findLinkProblem(remoteRoot, entry);
}

/** Returns why an entry cannot be fetched under its name, if there is a reason. */
function findNameProblem({ name, kind }: Entry): string | undefined {
  if (isForbiddenName(name)) return 'it is in .git or outside the project';
  const isRejected = kind === 'file' && ESCAPED_WILDCARD.test(name);
  return isRejected || isTooLong(name) ? 'rsync cannot fetch that name' : undefined;
}

/** Returns whether a name is absolute, leaves the target, or may mean `.git` or a staging directory. */
export function isForbiddenName(name: string): boolean {
  return FORBIDDEN_NAME.test(name);
}

/** Returns whether a name is too long to be fetched. */
export function isTooLong(name: string): boolean {
  return Buffer.byteLength(name) > NAME_BYTES_MAX;
}

/** Returns why a link's destination keeps it from being fetched, if it does. */
export function findLinkProblem(remoteRoot: string, entry: Entry): string | undefined {
  if (entry.kind !== 'link') return undefined;
  const { text } = entry;
  if (text.includes('\ufffd')) return 'it links to a name that is not UTF-8';

  // Such a text cannot be resolved without knowing whether the name before `..` is a link.
  if (/(?:^|\/)(?!\.\.?\/)[^/]+\/(?:\.?\/)*\.\.(?:\/|$)/.test(text)) {
    return `it links to ${text}, which may be outside the project`;
  }
  const [, destination] = resolveLink(remoteRoot, entry);
  const linkedName = relative(remoteRoot, destination);
  const isInside = linkedName === '' || !isForbiddenName(linkedName);
  return isInside ? undefined : `it links to ${text}, outside the project`;
}

/** Returns the local text of a fetchable link. One that depends on the project's path becomes relative. */
export function toLocalLinkText(remoteRoot: string, entry: LinkEntry): string {
  if (entry.text !== '' && !dependsOnLocation(entry)) return entry.text;
  return relative(...resolveLink(remoteRoot, entry)) || '.';
}

/** Returns whether an entry is a link that means something else in a copy of its tree. */
export function dependsOnLocation(entry: Entry): boolean {
  if (entry.kind !== 'link') return false;
  return isAbsolute(entry.text) || join(dirname(entry.name), entry.text).startsWith('..');
}

/** Returns the absolute paths on the node of a link's directory and of its destination. */
function resolveLink(remoteRoot: string, { name, text }: LinkEntry): [string, string] {
  const parent = resolve(remoteRoot, dirname(name));
  return [parent, resolve(parent, text)];
}
