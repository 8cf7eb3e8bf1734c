/** Tests the address resolver with names that resolve late, change or are untrusted. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { defaultNode } from '../../../../src/core/cluster/cluster.ts';
import { createAddressResolver } from '../../../../src/dshd/network/address-resolver.ts';

let names: Map<string, string[]>;
let known: Record<string, readonly string[]>;
let unresolved: string[];
let untrusted: (readonly string[])[];
let resolver: ReturnType<typeof createAddressResolver>;

beforeEach(() => {
  vi.useFakeTimers();
  names = new Map();
  known = {};
  unresolved = [];
  untrusted = [];
  resolver = createAddressResolver({
    async resolve(name) {
      const found = names.get(name);
      if (!found) throw new Error(`ENOTFOUND ${name}`);
      return found;
    },
    onChange: (node, addresses) => {
      known[nameOf(node)] = addresses;
    },
    onUnresolved: (name) => void unresolved.push(name),
    onUntrusted: (all) => void untrusted.push(all),
  });
});

afterEach(() => {
  vi.useRealTimers();
});

const nodes = [defaultNode('near'), defaultNode('far')];

function nameOf(node: number): string {
  return nodes.find(({ id }) => id === node)!.name;
}

test('retries a failed lookup, and reports the failure only once', async () => {
  names.set('near', ['127.0.0.2']);
  resolver.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(25_000);
  expect(known).toEqual({ near: ['127.0.0.2'] });
  expect(unresolved).toEqual(['far']);
  names.set('far', ['10.0.0.3']);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(known['far']).toEqual(['10.0.0.3']);
});

test('picks up a changed address within five minutes', async () => {
  names.set('near', ['10.0.0.2']).set('far', ['10.0.0.3']);
  resolver.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(0);
  names.set('far', ['10.0.0.9', 'fd00::9']);
  await vi.advanceTimersByTimeAsync(300_000);
  expect(known['far']).toEqual(['10.0.0.9', 'fd00::9']);
});

test('retains the last known address while lookups fail', async () => {
  names.set('near', ['10.0.0.2']).set('far', ['10.0.0.3']);
  resolver.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(0);
  names.delete('far');
  await vi.advanceTimersByTimeAsync(310_000);
  expect(known['far']).toEqual(['10.0.0.3']);
});

test('without a cluster key, accepts only loopback addresses and reports the others once', async () => {
  names.set('near', ['127.0.0.2', '10.0.0.2']).set('far', ['10.0.0.3']);
  resolver.setNodes(nodes, false);
  await vi.advanceTimersByTimeAsync(700_000);
  expect(known).toEqual({ near: ['127.0.0.2'] });
  expect(untrusted).toEqual([['far']]);
});

test('a slow lookup delays no other, either at startup or after a reload', async () => {
  const pendingLookups: ((found: string[]) => void)[] = [];
  const slowResolver = createAddressResolver({
    resolve: (name) =>
      name === 'far'
        ? new Promise((resolve) => pendingLookups.push(resolve))
        : Promise.resolve(['::2']),
    onChange: (node, addresses) => {
      known[nameOf(node)] = addresses;
    },
    onUnresolved: () => {},
    onUntrusted: () => {},
  });
  slowResolver.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(0);
  expect(known).toEqual({ near: ['::2'] });
  pendingLookups[0]!(['::3']);
  await vi.advanceTimersByTimeAsync(0);
  slowResolver.setNodes(nodes, true);
  expect(known).toEqual({ near: ['::2'], far: ['::3'] });
});

test('a reload supersedes lookups that are still in flight', async () => {
  let finishLookup: (found: string[]) => void = () => {};
  const slow = new Promise<string[]>((resolve) => {
    finishLookup = resolve;
  });
  const slowResolver = createAddressResolver({
    resolve: () => slow,
    onChange: (node, addresses) => {
      known[nameOf(node)] = addresses;
    },
    onUnresolved: () => {},
    onUntrusted: () => {},
  });
  slowResolver.setNodes(nodes, true);
  slowResolver.setNodes([{ ...defaultNode('near'), address: '10.0.0.2' }], true);
  finishLookup(['10.0.0.7']);
  await vi.advanceTimersByTimeAsync(0);
  expect(known).toEqual({ near: ['10.0.0.2'] });
  slowResolver.setNodes([], true);
  expect(known).toEqual({ near: [] });
});
