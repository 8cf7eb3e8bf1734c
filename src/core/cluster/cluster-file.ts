/**
 * Parses the cluster file. As in the original dsh, each line describes one node:
 *
 *     nodename [loadweight [memweight]] [key=value ...]
 *
 * Blank lines and everything after `#` are ignored. The keys are address, ssh, cpus, speed, tags,
 * nice and pool. One line may instead be `broadcast=ADDRESS`, which enables discovery.
 */
import * as v from 'valibot';
import { translateHostList } from './other-formats.ts';
import { type GpuChoice, gpuChoices } from '../offered-gpus.ts';
import type { Result } from '../result.ts';
import { addressesOf, type ClusterNode, defaultNode } from './cluster.ts';

const CLUSTER_NODES_MAX = 16_384;
const NODE_NAME_CHARACTERS_MAX = 253;
const BROADCAST_PREFIX = 'broadcast=';

/** The contents of a valid cluster file. */
export interface ClusterFile {
  readonly nodes: readonly ClusterNode[];
  /** The IPv4 broadcast address of the subnet in which daemons discover each other. */
  readonly broadcast?: string | undefined;
}

/**
 * Parses the contents of a cluster file. Returns the nodes in file order, or the error of the first
 * invalid line.
 */
export function parseClusterFile(text: string): Result<ClusterFile> {
  const entriesById = new Map<number, NodeEntry>();
  const entriesByAddress = new Map<string, NodeEntry>();
  let broadcast: string | undefined;
  for (const [index, content] of text.split('\n').entries()) {
    const fields = content.replace(/#.*/, '').match(/\S+/g);
    if (!fields) continue;
    const line = index + 1;
    const fail = (message: string) => ({ ok: false, reason: `line ${line}: ${message}` }) as const;
    if (isBroadcastLine(fields)) {
      const message = checkBroadcastLine(fields, broadcast);
      if (message !== undefined) return fail(message);
      broadcast = fields[0].slice(BROADCAST_PREFIX.length);
      continue;
    }

    const node = parseNode(fields);
    if (typeof node === 'string') return fail(node);
    const nodeAddresses = addressesOf(node);
    const duplicateAddress = nodeAddresses.find((address) => entriesByAddress.has(address));
    const other = entriesById.get(node.id) ?? entriesByAddress.get(duplicateAddress ?? '');
    if (other) return fail(describeConflict(node, other, duplicateAddress));
    if (entriesById.size === CLUSTER_NODES_MAX) return fail(`more than ${CLUSTER_NODES_MAX} nodes`);

    const entry = { node, line };
    entriesById.set(node.id, entry);
    for (const address of nodeAddresses) entriesByAddress.set(address, entry);
  }
  const nodes = [...entriesById.values()].map(({ node }) => node);
  return { ok: true, value: { nodes, broadcast } };
}

interface NodeEntry {
  readonly node: ClusterNode;
  readonly line: number;
}

/**
 * Returns whether a line sets the broadcast address. It also matches `broadcast ADDRESS`, so that
 * this mistake gets a helpful message.
 */
function isBroadcastLine([first, second = '']: readonly string[]): boolean {
  return first!.startsWith(BROADCAST_PREFIX) || (first === 'broadcast' && isAddress(second));
}

/** Returns an error message if a broadcast line is invalid, or follows an earlier one. */
function checkBroadcastLine(
  fields: readonly string[],
  earlier: string | undefined,
): string | undefined {
  if (earlier !== undefined) {
    return 'broadcast is set twice: list the nodes of other subnets by name';
  }
  const address = fields[0]!.slice(BROADCAST_PREFIX.length);
  const isValid = v.is(v.pipe(v.string(), v.ipv4(), v.notValue('255.255.255.255')), address);
  if (isValid && fields.length === 1) return undefined;
  return `'${fields.join(' ')}': expected only a subnet's IPv4 broadcast address, as in 'broadcast=192.168.1.255'`;
}

/** Parses the fields of one line. Returns the node, or an error message. */
function parseNode(fields: readonly string[]): ClusterNode | string {
  const name = fields[0]!;
  const translation = translateHostList(fields);
  if (translation) return `'${fields.join(' ')}' is another program's format; ${translation}`;
  if (!isNodeName(name)) {
    return `node name '${name}': expected letters, digits, '.', '-', '_' or ':', and no leading '-'`;
  }

  const firstAttributeIndex = fields.findIndex((field, index) => index > 0 && field.includes('='));
  const weightsEnd = firstAttributeIndex < 0 ? fields.length : firstAttributeIndex;
  const weights = fields.slice(1, weightsEnd);
  if (weights.length > 2) {
    return `'${weights[2]}': expected at most two weights, then key=value attributes`;
  }
  const invalid = weights.find((weight) => !isPositiveNumber(weight));
  if (invalid !== undefined) {
    return `weight '${invalid}': expected a number above 0, as in 'node 2.0 1.0'`;
  }
  const [loadWeight = 1, memoryWeight = 1] = weights.map(Number);

  const attributes = parseAttributes(fields.slice(weightsEnd));
  if (typeof attributes === 'string') return attributes;
  return { ...defaultNode(name), loadWeight, memoryWeight, ...attributes };
}

/** Parses `key=value` fields. Returns their combined settings, or an error message. */
function parseAttributes(fields: readonly string[]): Attribute | string {
  const attributes: Attribute = {};
  const keys = new Set<string>();
  for (const field of fields) {
    // Open MPI's host files count CPUs as slots.
    const canonical = field.replace(/^slots=/, 'cpus=');
    const attribute = parseAttribute(canonical);
    if (typeof attribute === 'string') return attribute;
    const key = canonical.slice(0, canonical.indexOf('='));
    if (keys.has(key)) return `'${field}': ${key} is set twice`;
    keys.add(key);
    Object.assign(attributes, attribute);
  }
  return attributes;
}

type Attribute = Partial<ClusterNode>;

/**
 * Returns whether `text` is a valid node name. A name becomes an argument of ssh, so it must never
 * look like an option.
 */
function isNodeName(text: string): boolean {
  return (
    text.length <= NODE_NAME_CHARACTERS_MAX && /^[\p{L}\p{N}_.:][\p{L}\p{N}_.:-]*$/u.test(text)
  );
}

/** Returns whether `text` can be the value of `hostname=`. */
export function isHostname(text: string): boolean {
  return /^[\w.-]{1,64}$/.test(text);
}

/** Accepts a decimal number in (0, 1e6]. A larger one is assumed to be a typo. */
function isPositiveNumber(text: string): boolean {
  return /^\d*\.?\d+$|^\d+\.$/.test(text) && Number(text) > 0 && Number(text) <= 1e6;
}

interface AttributeDefinition {
  readonly expected: string;
  isValid(text: string): boolean;
  /** Converts a valid value. */
  parse(text: string): Attribute;
}

const attributeDefinitions: Readonly<Record<string, AttributeDefinition>> = {
  address: {
    expected: 'an IPv4 or IPv6 address, or several separated by commas',
    isValid: (text) => text.split(',').every(isAddress),
    parse(text) {
      const [address = '', ...otherAddresses] = text.split(',');
      return otherAddresses.length > 0 ? { address, otherAddresses } : { address };
    },
  },
  ssh: {
    expected: "an ssh destination that does not start with '-'",
    isValid: (text) => text !== '' && !text.startsWith('-'),
    parse: (destination) => ({ destination }),
  },
  hostname: {
    expected: 'letters, digits, dots, hyphens and underscores',
    isValid: isHostname,
    parse: (hostname) => ({ hostname }),
  },
  cpus: {
    expected: 'a number above 0, or 0 for a submit-only node',
    isValid: (text) => text === '0' || isPositiveNumber(text),
    parse: (text) => (text === '0' ? { isSubmitOnly: true } : { cpus: Number(text) }),
  },
  gpus: {
    expected: `${gpuChoices.join(' or ')}; dshd counts the GPUs itself`,
    isValid: (text) => gpuChoices.includes(text as GpuChoice),
    parse: (text) => ({ gpus: text as GpuChoice }),
  },
  speed: {
    expected: 'a number above 0',
    isValid: isPositiveNumber,
    parse: (text) => ({ speed: Number(text) }),
  },
  tags: {
    expected: 'tags separated by commas',
    isValid: (text) => text !== '',
    parse: (text) => ({ tags: text.split(',') }),
  },
  nice: {
    expected: 'an integer from 0 to 19',
    isValid: (text) => /^1?\d$/.test(text),
    parse: (text) => ({ nice: Number(text) }),
  },
  pool: {
    expected: 'at most 32 letters, digits, dots, hyphens and underscores',
    isValid: (text) => /^[\w.-]{1,32}$/.test(text),
    parse: (pool) => ({ pool }),
  },
};

/** The keys that a line of the cluster file accepts in `key=value` attributes. */
export const attributeKeys: readonly string[] = Object.keys(attributeDefinitions);

function parseAttribute(field: string): Attribute | string {
  const separator = field.indexOf('=');
  if (separator < 0) return `'${field}' after the attributes: expected key=value`;
  const key = field.slice(0, separator);
  const value = field.slice(separator + 1);
  if (!attributeKeys.includes(key)) {
    return `attribute '${key}': expected one of ${attributeKeys.join(', ')}`;
  }
  const definition = attributeDefinitions[key]!;
  if (!definition.isValid(value)) return `${key} '${value}': expected ${definition.expected}`;
  return definition.parse(value);
}

/**
 * Returns whether `text` is an IPv4 address, or looks like an IPv6 address. The operating system
 * does the full validation when the address is used.
 */
function isAddress(text: string): boolean {
  const octets = text.split('.');
  if (octets.length === 4) {
    return octets.every((octet) => /^\d{1,3}$/.test(octet) && Number(octet) <= 255);
  }
  return text.includes(':') && /^[0-9a-fA-F:.]+$/.test(text);
}

function describeConflict(
  node: ClusterNode,
  other: NodeEntry,
  duplicateAddress: string | undefined,
): string {
  if (node.name === other.node.name) {
    return `node '${node.name}' is listed twice, first on line ${other.line}; for several CPUs, write '${node.name} cpus=N' once`;
  }
  return duplicateAddress !== undefined
    ? `address ${duplicateAddress} is already used by '${other.node.name}' on line ${other.line}`
    : `node '${node.name}' has the same ID as '${other.node.name}' on line ${other.line}: rename one of them`;
}
