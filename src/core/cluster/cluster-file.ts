/**
 * The cluster file of the original, one node a line:
 *
 *     nodename [loadweight [memweight]] [key=value ...]
 *
 * Blank lines and everything from `#` on are ignored. Keys: address, ssh, cpus, speed, tags, nice.
 */
import * as v from 'valibot';
import { addressesOf, type ClusterNode, plainNode } from './cluster.ts';

const CLUSTER_NODES_MAX = 16_384;
const NODE_NAME_CHARACTERS_MAX = 253;

interface ClusterFileError {
  /** Counted from 1. */
  readonly line: number;
  /** What was read and what is expected. */
  readonly message: string;
}

type ParsedClusterFile =
  | { readonly ok: true; readonly nodes: readonly ClusterNode[] }
  | { readonly ok: false; readonly error: ClusterFileError };

/** Reads the text of a cluster file. The first bad line is the error. */
export function parseClusterFile(text: string): ParsedClusterFile {
  const nodes = new Map<number, PlacedNode>();
  const addresses = new Map<string, PlacedNode>();
  for (const [index, content] of text.split('\n').entries()) {
    const words = content
      .replace(/#.*/, '')
      .split(/\s+/)
      .filter((word) => word !== '');
    if (words.length === 0) continue;
    const line = index + 1;
    const node = parseNode(words);
    if (typeof node === 'string') return { ok: false, error: { line, message: node } };
    const own = addressesOf(node);
    const shared = own.find((address) => addresses.has(address));
    const other = nodes.get(node.id) ?? addresses.get(shared ?? '');
    if (other) return { ok: false, error: { line, message: describeClash(node, other, shared) } };
    if (nodes.size === CLUSTER_NODES_MAX) {
      return { ok: false, error: { line, message: `more than ${CLUSTER_NODES_MAX} nodes` } };
    }
    const placed = { node, line };
    nodes.set(node.id, placed);
    for (const address of own) addresses.set(address, placed);
  }
  return { ok: true, nodes: [...nodes.values()].map(({ node }) => node) };
}

interface PlacedNode {
  readonly node: ClusterNode;
  readonly line: number;
}

/** Reads one line's words; a string says what is wrong with them. */
function parseNode(words: readonly string[]): ClusterNode | string {
  const name = words[0]!;
  if (!v.safeParse(nodeName, name).success) {
    return `node name '${name}': expected letters, digits, '.', '-', '_' or ':', not a '-' first`;
  }
  const firstAttribute = words.findIndex((word, index) => index > 0 && word.includes('='));
  const weights = words.slice(1, firstAttribute < 0 ? undefined : firstAttribute);
  if (weights.length > 2) {
    return `'${weights[2]}': expected at most two weights, then key=value attributes`;
  }
  const parsed = v.safeParse(v.array(positive), weights);
  if (!parsed.success) {
    const bad = String(parsed.issues[0].path?.[0].value);
    return `weight '${bad}': expected a number above 0, as in 'node 2.0 1.0'`;
  }
  const [loadWeight = 1, memoryWeight = 1] = parsed.output;
  let node = { ...plainNode(name), loadWeight, memoryWeight };
  const keys = new Set<string>();
  for (const word of firstAttribute < 0 ? [] : words.slice(firstAttribute)) {
    const attribute = parseAttribute(word);
    if (typeof attribute === 'string') return attribute;
    const key = word.slice(0, word.indexOf('='));
    if (keys.has(key)) return `'${word}': ${key} is given twice`;
    keys.add(key);
    node = { ...node, ...attribute };
  }
  return node;
}

type Attribute = Partial<ClusterNode>;

/** The name reaches the command line of ssh, so it must never look like an option. */
const nodeName = v.pipe(
  v.string(),
  v.maxLength(NODE_NAME_CHARACTERS_MAX),
  v.regex(/^[\p{L}\p{N}_.:][\p{L}\p{N}_.:-]*$/u),
);

/** A decimal number in (0, 1e6]; anything larger is a typo. */
const positive = v.pipe(
  v.string(),
  v.regex(/^\d*\.?\d+$|^\d+\.$/),
  v.toNumber(),
  v.gtValue(0),
  v.maxValue(1e6),
);

const commaList = v.pipe(
  v.string(),
  v.nonEmpty(),
  v.transform((text) => text.split(',')),
);

const attributes: {
  readonly [key: string]: { expected: string; schema: v.GenericSchema<string, Attribute> };
} = {
  address: {
    expected: 'an IPv4 or IPv6 address, or several separated by commas',
    schema: v.pipe(
      commaList,
      v.everyItem(isAddress),
      v.transform(([address = '', ...otherAddresses]) =>
        otherAddresses.length > 0 ? { address, otherAddresses } : { address },
      ),
    ),
  },
  ssh: {
    expected: "a destination as ssh takes it, which does not start with '-'",
    schema: v.pipe(
      v.string(),
      v.regex(/^[^-]/),
      v.transform((destination) => ({ destination })),
    ),
  },
  cpus: {
    expected: 'a number above 0',
    schema: v.pipe(
      positive,
      v.transform((cpus) => ({ cpus })),
    ),
  },
  speed: {
    expected: 'a number above 0',
    schema: v.pipe(
      positive,
      v.transform((speed) => ({ speed })),
    ),
  },
  tags: {
    expected: 'words separated by commas',
    schema: v.pipe(
      commaList,
      v.transform((tags) => ({ tags })),
    ),
  },
  nice: {
    expected: 'a whole number from 0 to 19',
    schema: v.pipe(
      v.string(),
      v.regex(/^1?\d$/),
      v.transform((nice) => ({ nice: Number(nice) })),
    ),
  },
};

export const attributeKeys: readonly string[] = Object.keys(attributes);

function parseAttribute(word: string): Attribute | string {
  const separator = word.indexOf('=');
  if (separator < 0) return `'${word}' after the attributes: expected key=value`;
  const key = word.slice(0, separator);
  const value = word.slice(separator + 1);
  const attribute = Object.hasOwn(attributes, key) ? attributes[key] : undefined;
  if (!attribute) return `attribute '${key}': expected one of ${attributeKeys.join(', ')}`;
  const result = v.safeParse(attribute.schema, value);
  return result.success ? result.output : `${key} '${value}': expected ${attribute.expected}`;
}

/** Four octets, or text that looks like IPv6; the system checks the rest. */
function isAddress(text: string): boolean {
  const octets = text.split('.');
  if (octets.length === 4) {
    return octets.every((octet) => /^\d{1,3}$/.test(octet) && Number(octet) <= 255);
  }
  return text.includes(':') && /^[0-9a-fA-F:.]+$/.test(text);
}

function describeClash(node: ClusterNode, other: PlacedNode, shared: string | undefined): string {
  if (node.name === other.node.name) {
    return `node '${node.name}' is named twice, first on line ${other.line}`;
  }
  return shared !== undefined
    ? `address ${shared} is that of '${other.node.name}' on line ${other.line} as well`
    : `node '${node.name}' has the same id as '${other.node.name}' on line ${other.line}: rename one`;
}
