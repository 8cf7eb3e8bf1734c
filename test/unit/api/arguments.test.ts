/** Tests how the API turns options into arguments. */
import { expect, test } from 'vitest';
import { formatOptions } from '../../../src/api/arguments.ts';

test.each([
  [{ memLimit: '2G', cpus: 0, retry: undefined }, '--mem-limit=2G --cpus=0'],
  [{ timeout: 1500, lease: '2m', wait: 0 }, '--timeout=1500ms --lease=2m --wait=0ms'],
  [{ wait: true, quiet: false, mount: true, terminal: true }, '--wait --terminal'],
  [{ wait: false, mount: false, terminal: false }, '--no-mount --no-terminal'],
  [{ host: ['a', 'b'], allow: ['c,d', 'e'], after: [] }, '--host=a,b --allow=c,d --allow=e'],
  [{ name: '--help' }, '--name=--help'],
])('%j means %s', (options, expected) => {
  expect(formatOptions(options)).toEqual(expected.split(' '));
});

test.each([{ hots: false }, { version: true }, { host: true }, { host: null }, { host: [] }])(
  '%j is rejected',
  (options) => expect(() => formatOptions(options)).toThrow(TypeError),
);
