/** Tests the choice of a host's Node.js runtime, and the minimum supported version. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { projectDirectory } from '../../../../tools/lab/project-paths.ts';
import {
  isSelfContained,
  isVersionAtLeast,
  NODE_VERSION_MIN,
} from '../../../../src/core/nodejs-version.ts';
import { chooseNodejs, type NodejsFacts } from '../../../../src/dshctl/up/runtime.ts';

const old = { path: '/usr/bin/node', version: 'v24.16.0' };
const same = { path: '/opt/same/node', version: 'v26.1.0' };
const newer = { path: '/opt/newer/node', version: 'v27.0.0' };
const defaults = {
  runtimes: [],
  libc: 'glibc 2.36',
  canSend: true,
  localVersion: same.version,
};

test.each<[string, Partial<NodejsFacts>, string | undefined]>([
  ['no Node.js gets the local Node.js', {}, undefined],
  ['a different version gets the local Node.js', { runtimes: [old, newer] }, undefined],
  ['the same version uses its own Node.js', { runtimes: [newer, same] }, same.path],
  ['musl uses its own Node.js', { runtimes: [newer], libc: '' }, newer.path],
  ['an old glibc uses its own Node.js', { runtimes: [newer], libc: 'glibc 2.17' }, newer.path],
  [
    'a recent Node.js uses it if the local one cannot be sent',
    { runtimes: [old, newer], canSend: false },
    newer.path,
  ],
])('a host with %s', (_, facts, path) => {
  expect(chooseNodejs({ ...defaults, ...facts })).toBe(path);
});

test.each<[Partial<NodejsFacts>, RegExp]>([
  [{ libc: '' }, /^the host has no glibc; .* install Node\.js 26 or later on the host$/],
  [{ canSend: false }, /^Node\.js is not on the PATH .* set DSH_NODEJS /],
  [
    { canSend: false, runtimes: [old] },
    /^\/usr\/bin\/node is Node\.js v24\.16\.0, which is too old; /,
  ],
])('rejects a host with %j', (facts, message) => {
  expect(() => chooseNodejs({ ...defaults, ...facts })).toThrow(message);
});

test.each([
  ['v25.9.0', false],
  ['v26.0.0', true],
  ['v100.0.0', true],
  ['v8.20.0', false],
  ['', false],
])('Node.js %j is supported: %s', (version, isSupported) => {
  expect(isVersionAtLeast(version, NODE_VERSION_MIN)).toBe(isSupported);
});

test.each([
  [{ node_shared: false, node_shared_zlib: false, v8_enable_shared_ro_heap: true }, true],
  [{ node_shared: true }, false],
  [{ node_shared: false, node_shared_openssl: true }, false],
])('%j is self-contained: %s', (variables, expected) => {
  expect(isSelfContained(variables)).toBe(expected);
});

test.each(['package.json', 'packaging/install', 'packaging/system-node', 'packaging/deb/build.sh'])(
  '%s states the same minimum version',
  (file) => {
    const text = readFileSync(`${projectDirectory}/${file}`, 'utf8');
    expect(/(?:"node": ">=|Node\.js |nodejs \(>= )(\d+)/.exec(text)?.[1]).toBe(NODE_VERSION_MIN);
  },
);
