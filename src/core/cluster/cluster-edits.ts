/** Edits the text of a cluster file line by line, so that comments and settings are preserved. */
import { isHostname, parseClusterFile } from './cluster-file.ts';
import type { ClusterNode } from './cluster.ts';

/** Matches where a line's attributes end: before its comment and any trailing blanks. */
const attributesEnd = /\s*(?:#|$)/;
/** Matches a `cpus=` attribute outside a comment, and captures what precedes it. */
const cpusAttribute = /^([^#]*?)\s+(?:cpus|slots)=[^\s#]*/;
const hostnameAttribute = /^([^#]*?)\s+hostname=[^\s#]*/;

/** A node to add to the cluster file. */
export interface NewNode {
  readonly name: string;
  readonly address: string | undefined;
  /** The node's ssh destination. */
  readonly destination: string;
}

/**
 * Returns the cluster file `text` with a line appended for each of `nodes` that it does not list
 * yet. The existing lines keep their settings and comments.
 *
 * @throws If the file or a node name is invalid.
 */
export function addNodes(text: string, nodes: readonly NewNode[]): string {
  const known = new Set(parseNodes(text).map(({ name }) => name));
  const lines = nodes.filter(({ name }) => !known.has(name)).map(formatNodeLine);
  if (lines.length === 0) return text;
  const before = text === '' ? HEADING : addMissingAddress(text, nodes).replace(/\n*$/, '\n');
  const all = `${before}${lines.join('')}`;
  parseNodes(all);
  return all;
}

/**
 * Fills in the address of the existing node when a single-node cluster grows. That node has no
 * address yet, because dshctl learns addresses from ssh connections, and needs no connection to
 * create a single-node cluster.
 */
function addMissingAddress(text: string, nodes: readonly NewNode[]): string {
  const [onlyNode, ...others] = parseNodes(text);
  const { name, address } = nodes.find((node) => node.name === onlyNode?.name) ?? {};
  if (others.length > 0 || onlyNode?.address !== undefined || address === undefined) return text;
  return editNodeLine(text, name!, (line) => line.replace(attributesEnd, ` address=${address}$&`));
}

function editNodeLine(text: string, name: string, edit: (line: string) => string): string {
  return text
    .split('\n')
    .map((line) => (nameInLine(line) === name ? edit(line) : line))
    .join('\n');
}

/** Returns the first word of a line, which is '' for a comment. */
export function nameInLine(line: string): string {
  return line.trim().split(/[\s#]/)[0]!;
}

/** Returns a cluster file without the lines of the named nodes. */
export function removeNodes(text: string, names: readonly string[]): string {
  const lines = text.split('\n');
  return lines.filter((line) => !names.includes(nameInLine(line))).join('\n');
}

/** Returns a cluster file in which the named node has `cpus=0`. */
export function makeSubmitOnly(text: string, name: string): string {
  return editNodeLine(text, name, (line) =>
    line.replace(cpusAttribute, '$1').replace(attributesEnd, ' cpus=0$&'),
  );
}

/** Returns a cluster file that has a node's current host name, unless that is its name. */
export function recordHostname(text: string, name: string, hostname: string): string {
  const known = parseNodes(text).find((node) => node.name === name)?.hostname ?? name;
  if (hostname === known || !isHostname(hostname)) return text;
  const attribute = hostname === name ? '' : ` hostname=${hostname}`;
  return editNodeLine(text, name, (line) =>
    line.replace(hostnameAttribute, '$1').replace(attributesEnd, `${attribute}$&`),
  );
}

/**
 * Merges another node's cluster file with the lines that someone has written into this node's copy.
 * A hand-written line wins, unless its node is one of `removedNames`.
 */
export function mergeClusterFile(
  incoming: string,
  handWritten: readonly string[],
  removedNames: readonly string[],
): string {
  const kept = handWritten.filter((line) => !removedNames.includes(nameInLine(line)));
  const keptByName = new Map(kept.filter(nameInLine).map((line) => [nameInLine(line), line]));
  const lines = incoming
    .trimEnd()
    .split('\n')
    .map((line) => (kept.includes(line) ? line : (keptByName.get(nameInLine(line)) ?? line)));
  const added = listLinesExcept(kept.join('\n'), lines);
  return `${[...lines, ...added].join('\n')}\n`;
}

/** Returns the nonblank lines of `text` that are not among `known`, ignoring trailing blanks. */
export function listLinesExcept(text: string, known: readonly string[]): readonly string[] {
  const skipped = new Set(['', ...known.map((line) => line.trimEnd())]);
  return text.split('\n').filter((line) => !skipped.has(line.trimEnd()));
}

const HEADING = '# The nodes of the cluster; see dsh-cluster(5) for the format.\n';

/**
 * Parses a cluster file.
 *
 * @throws With the line number, if the file is invalid.
 */
export function parseNodes(text: string, path = 'cluster file'): readonly ClusterNode[] {
  const parsed = parseClusterFile(text);
  if (parsed.ok) return parsed.value.nodes;
  throw new Error(`${path}, ${parsed.reason}`);
}

function formatNodeLine({ name, address, destination }: NewNode): string {
  const fields = [
    name,
    ...(address === undefined ? [] : [`address=${address}`]),
    ...(destination === name ? [] : [`ssh=${destination}`]),
  ];
  return `${fields.join(' ')}\n`;
}
