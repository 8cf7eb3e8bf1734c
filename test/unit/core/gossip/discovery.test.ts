/** Tests the handshake and the rules of broadcast discovery, with real packets in virtual time. */
import { beforeEach, expect, test } from 'vitest';
import { type ClusterNode, defaultNode, nodeId } from '../../../../src/core/cluster/cluster.ts';
import {
  describeNode,
  parseNodeDescription,
} from '../../../../src/core/cluster/node-description.ts';
import { findSubnetAddresses } from '../../../../src/core/cluster/subnet.ts';
import {
  createDiscovery,
  DISCOVERED_NODES_MAX,
  expireMembers,
  EXPIRY_MS,
  markSeen,
  NAME_PROTECTION_MS,
  receiveDescription,
} from '../../../../src/core/gossip/discovery.ts';
import {
  continueHandshake,
  isValidHandshake,
  startHandshake,
} from '../../../../src/core/gossip/handshake.ts';
import { ANY_NODE, decodeHandshake } from '../../../../src/core/wire/handshake.ts';
import { createAuthenticator } from '../../../../src/dshd/settings/authenticator.ts';

type Host = ReturnType<typeof createHost>;

let nowMs: number;
let lastRunId = 0;
let a: Host;
let b: Host;

beforeEach(() => {
  nowMs = 60_000;
  [a, b] = [createHost('a', '10.0.0.1'), createHost('b', '10.0.0.2')];
});

function withKeys(...ids: number[]) {
  return createAuthenticator(
    ids.map((id) => ({ id, secret: new Uint8Array(32).fill(id) })),
    'dsh',
  );
}

function createHost(name: string, address: string, listed: readonly ClusterNode[] = []) {
  lastRunId += 1;
  const node = defaultNode(name);
  const identity = { self: node.id, runId: lastRunId, authenticator: withKeys(1) };
  const discovery = createDiscovery(node.id, listed);
  return { ...identity, node, address, discovery, warnings: [] as string[] };
}

/** Delivers a datagram, and returns the response. */
function deliver(
  host: Host,
  bytes: Uint8Array | undefined,
  source: string,
): Uint8Array | undefined {
  const context = { ...host, nowMs };
  const handshake = bytes && decodeHandshake(bytes);
  if (!handshake || !isValidHandshake(context, handshake, bytes)) return undefined;
  const { shouldRespond, warning } = receiveDescription(host.discovery, handshake, source, nowMs);
  if (warning) host.warnings.push(warning);
  return shouldRespond
    ? continueHandshake(context, handshake, describeNode(host.node, [host.address]))
    : undefined;
}

/** Lets `to` receive an announcement and what follows it. Returns the packets that `from` sent. */
function announce(from: Host, to: Host): Uint8Array[] {
  nowMs += 1;
  const first = startHandshake(
    { ...from, nowMs },
    ANY_NODE,
    describeNode(from.node, [from.address]),
  );
  const last = deliver(from, deliver(to, first, from.address), to.address);
  expect(deliver(to, last, from.address)).toBeUndefined();
  return last ? [first, last] : [first];
}

function membersOf({ discovery }: Host): string[] {
  return [...discovery.members.values()].map(({ node }) => `${node.name} ${node.destination}`);
}

test('one announcement introduces two nodes, and the next needs no response', () => {
  expect([announce(b, a).length, announce(b, a).length, announce(a, a).length]).toEqual([2, 1, 1]);
  expect([membersOf(a), membersOf(b)]).toEqual([['b 10.0.0.2'], ['a 10.0.0.1']]);
});

test('a node joins during a key rotation, but not with another key', () => {
  announce({ ...b, authenticator: withKeys(2, 1) }, a);
  expect(membersOf(a)).toEqual([]);
  announce({ ...b, authenticator: withKeys(2, 1) }, { ...a, authenticator: withKeys(1, 2) });
  expect(membersOf(a)).toEqual(['b 10.0.0.2']);
});

test('a node updates its own settings, except for its ssh destination', () => {
  announce(b, a);
  const settings = { loadWeight: 2, memoryWeight: 0.5, cpus: 3, speed: 4, tags: ['x'], nice: 0 };
  announce({ ...b, node: { ...b.node, ...settings } }, a);
  expect(a.discovery.members.get(b.self)!.node).toMatchObject(settings);
  const parse = (text: string) => parseNodeDescription(`${text} address=10.0.0.2`, '10.0.0.2');
  expect(parse('b ssh=$(id)@evil later=1')?.destination).toBe('10.0.0.2');
  expect(['-oX', 'b;id', 'b tags=\u001B[2J', 'c\nb'].filter((text) => parse(text))).toEqual([]);
});

test('packets that are relayed from another address get no response and add no node', () => {
  for (const bytes of announce(b, { ...a, discovery: createDiscovery(a.self, []) })) {
    expect(deliver(a, bytes, '10.0.0.66')).toBeUndefined();
  }
  expect(membersOf(a)).toEqual([]);
});

test("a node's address may change, and replays from the old one do not change it back", () => {
  const recorded = announce(b, a);
  announce({ ...b, address: '10.0.0.3' }, a);
  const restarted = createHost('a', a.address);
  for (const host of [a, restarted]) for (const bytes of recorded) deliver(host, bytes, b.address);
  expect([membersOf(a), membersOf(restarted)]).toEqual([['b 10.0.0.3'], []]);
});

test('gossip keeps a node from expiring, but replays neither keep nor restore it', () => {
  const recorded = announce(b, a);
  nowMs += EXPIRY_MS;
  markSeen(a.discovery, b.self, nowMs);
  nowMs += EXPIRY_MS;
  for (const bytes of recorded) deliver(a, bytes, b.address);
  expect([0, 1].map((ms) => expireMembers(a.discovery, nowMs + ms))).toEqual([false, true]);
  for (const bytes of recorded) deliver(a, bytes, b.address);
  expect(membersOf(a)).toEqual([]);
});

test('a name belongs to its first host for as long as that is up', () => {
  const namesake = createHost('b', '10.0.0.3');
  for (const host of [b, createHost('b', b.address), namesake, createHost('a', '10.0.0.4')]) {
    announce(host, a);
  }
  expect(membersOf(a)).toEqual(['b 10.0.0.2']);
  expect(a.warnings.join('\n')).toMatch(/^.*conflicts with b at 10.0.0.2.*\n.*the same name.*$/);
  nowMs += NAME_PROTECTION_MS;
  announce(namesake, a);
  expect(membersOf(a)).toEqual(['b 10.0.0.3']);
});

test('a node is removed when another one gets its address, or when it becomes listed', () => {
  for (const host of [b, createHost('c', b.address), createHost('d', '10.0.0.4')]) {
    announce(host, a);
  }
  const { members } = createDiscovery(a.self, [defaultNode('d')], a.discovery);
  expect([...members.keys()]).toEqual([nodeId('c')]);
});

test('a listed node is never replaced, but can discover the node that lists it', () => {
  const lister = createHost('a', a.address, [b.node]);
  announce(b, lister);
  announce(lister, b);
  expect([membersOf(lister), membersOf(b)]).toEqual([[], ['a 10.0.0.1']]);
});

test('the number of nodes is bounded', () => {
  for (let index = 0; index <= DISCOVERED_NODES_MAX; index += 1) {
    announce(createHost(`n${index}`, `10.1.${index >> 8}.${index & 255}`), a);
  }
  expect([membersOf(a).length, a.warnings.length]).toEqual([DISCOVERED_NODES_MAX, 1]);
});

test.each([
  ['192.168.3.255', undefined, ['192.168.2.7']],
  ['192.168.2.255', undefined, []],
  ['192.168.3.255', '192.168.2.7', ['192.168.2.7']],
  ['192.168.3.255', '10.0.0.1', []],
])('the addresses for broadcast=%s with --listen %s are %j', (broadcast, listen, expected) => {
  const interfaces = ['10.0.0.1', '192.168.2.7'].map((address) => ({
    address,
    netmask: '255.255.254.0',
  }));
  expect(findSubnetAddresses(broadcast, interfaces, listen)).toEqual(expected);
});
