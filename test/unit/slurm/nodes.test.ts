/** Tests how the Slurm commands match host names and GPU models. */
import { expect, test } from 'vitest';
import type { NodeStatus } from '../../../src/core/wire/node-status.ts';
import { matchesModel, toNodeNames } from '../../../src/slurm/nodes.ts';

test.each([
  ['A100-SXM4-80GB', 'a100_80gb', true],
  ['A100-SXM4-80GB', 'nvidia_a100-sxm4-80gb', true],
  ['A100-SXM4-80GB', 'a100_40gb', false],
  ['A100-SXM4-80GB', 'a10', false],
  ['GeForce RTX 4090', 'rtx4090', true],
])('the GPU %s matches %s: %s', (model, wanted, matches) => {
  expect(matchesModel(model, wanted)).toBe(matches);
});

test("a host name stands for its node, but another node's name wins", () => {
  const nodes = [
    { name: 'gpu', hostname: 'server.example' },
    { name: 'a.example' },
    { name: 'b', hostname: 'gpu' },
  ] as NodeStatus[];
  const words = ['server.example', 'server', 'a', 'gpu', 'other'];
  expect(toNodeNames(words, nodes)).toEqual(['gpu', 'gpu', 'a.example', 'gpu', 'other']);
});
