/** Checks that the example cluster file that dsh ships is valid. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { parseClusterFile } from '../../../src/core/cluster/cluster-file.ts';

test('the example cluster file parses and lists its four nodes', () => {
  const text = readFileSync(new URL('../../../packaging/cluster.example', import.meta.url), 'utf8');
  const parsed = parseClusterFile(text);
  expect(parsed.ok && parsed.value.nodes.map(({ name }) => name)).toEqual([
    'newton.example.org',
    'galileo.example.org',
    'kepler.example.org',
    'curie.example.org',
  ]);
});
