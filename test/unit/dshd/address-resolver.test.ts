/** Names that are found late, change or cannot be trusted. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { plainNode } from '../../../src/core/cluster/cluster.ts';
import { createAddressBook } from '../../../src/dshd/address-resolver.ts';

let names: Map<string, string[]>;
let known: Record<string, readonly string[]>;
let unresolved: string[];
let untrusted: (readonly string[])[];
let book: ReturnType<typeof createAddressBook>;

beforeEach(() => {
  vi.useFakeTimers();
  names = new Map();
  known = {};
  unresolved = [];
  untrusted = [];
  book = createAddressBook({
    async resolve(name) {
      const found = names.get(name);
      if (!found) throw new Error(`ENOTFOUND ${name}`);
      return found;
    },
    onChange: (node, addresses) => void (known[nameOf(node)] = addresses),
    onUnresolved: (name) => void unresolved.push(name),
    onUntrusted: (all) => void untrusted.push(all),
  });
});

afterEach(() => {
  book.close();
  vi.useRealTimers();
});

const nodes = [plainNode('near'), plainNode('far')];

function nameOf(node: number): string {
  return nodes.find(({ id }) => id === node)!.name;
}

test('a name that is found later is used from then on, and its absence told once', async () => {
  names.set('near', ['127.0.0.2']);
  book.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(25_000);
  expect(known).toEqual({ near: ['127.0.0.2'] });
  expect(unresolved).toEqual(['far']);
  names.set('far', ['10.0.0.3']);
  await vi.advanceTimersByTimeAsync(10_000);
  expect(known['far']).toEqual(['10.0.0.3']);
});

test('a name that has another address now is followed within five minutes', async () => {
  names.set('near', ['10.0.0.2']).set('far', ['10.0.0.3']);
  book.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(0);
  names.set('far', ['10.0.0.9', 'fd00::9']);
  await vi.advanceTimersByTimeAsync(300_000);
  expect(known['far']).toEqual(['10.0.0.9', 'fd00::9']);
});

test('an address that was found stays while the name cannot be found', async () => {
  names.set('near', ['10.0.0.2']).set('far', ['10.0.0.3']);
  book.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(0);
  names.delete('far');
  await vi.advanceTimersByTimeAsync(310_000);
  expect(known['far']).toEqual(['10.0.0.3']);
});

test('without a key only loopback addresses count, and the others are named once', async () => {
  names.set('near', ['127.0.0.2', '10.0.0.2']).set('far', ['10.0.0.3']);
  book.setNodes(nodes, false);
  await vi.advanceTimersByTimeAsync(700_000);
  expect(known).toEqual({ near: ['127.0.0.2'] });
  expect(untrusted).toEqual([['far']]);
});

test('a slow name delays no other, neither at the start nor after a new cluster file', async () => {
  const waiting: ((found: string[]) => void)[] = [];
  const own = createAddressBook({
    resolve: (name) =>
      name === 'far' ? new Promise((resolve) => waiting.push(resolve)) : Promise.resolve(['::2']),
    onChange: (node, addresses) => void (known[nameOf(node)] = addresses),
    onUnresolved: () => {},
    onUntrusted: () => {},
  });
  own.setNodes(nodes, true);
  await vi.advanceTimersByTimeAsync(0);
  expect(known).toEqual({ near: ['::2'] });
  waiting[0]!(['::3']);
  await vi.advanceTimersByTimeAsync(0);
  own.setNodes(nodes, true);
  expect(known).toEqual({ near: ['::2'], far: ['::3'] });
  own.close();
});

test('a new cluster file takes over at once from names that are still looked up', async () => {
  let answer: (found: string[]) => void = () => {};
  const slow = new Promise<string[]>((resolve) => (answer = resolve));
  const own = createAddressBook({
    resolve: () => slow,
    onChange: (node, addresses) => void (known[nameOf(node)] = addresses),
    onUnresolved: () => {},
    onUntrusted: () => {},
  });
  own.setNodes(nodes, true);
  own.setNodes([{ ...plainNode('near'), address: '10.0.0.2' }], true);
  answer(['10.0.0.7']);
  await vi.advanceTimersByTimeAsync(0);
  expect(known).toEqual({ near: ['10.0.0.2'] });
  own.setNodes([], true);
  expect(known).toEqual({ near: [] });
  own.close();
});
