/** Tests the validation of control protocol requests and responses. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type ControlReply, decodeControlReply } from '../../../../src/core/wire/control.ts';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';
import { decodeControlRequest } from '../../../../src/core/wire/control-request.ts';
import { defaultConstraints } from '../../../../src/core/wire/constraints.ts';

const node: NodeStatus = {
  name: 'h1',
  state: 'ok',
  destination: 'h1',
  load: 1,
  loadavg: 1,
  cpus: 2,
  freeBytes: 1,
  totalBytes: 2,
  jobs: 0,
  loadWeight: 1,
  memoryWeight: 1,
  ageSeconds: 0,
  cost: null,
  self: true,
  note: '',
};

const explained: NodeStatus = {
  ...node,
  cost: 1,
  terms: { load: 1, memory: 0 },
};

describe('replies', () => {
  const placed = {
    op: 'placed',
    id: 1,
    job: 2,
    node: 'h1',
    destination: 'h1',
    isLocal: true,
  } as const;
  const replies: ControlReply[] = [
    placed,
    { op: 'refused', id: 1, reason: 'none' },
    { op: 'nodes', id: 1, nodes: [node, explained] },
    { op: 'jobs', id: 1, jobs: [] },
    { op: 'error', reason: 'no' },
    { op: 'error', id: 3, reason: 'no' },
  ];

  it.each(replies)('survive a round trip: $op', (reply) => {
    expect(decodeControlReply(JSON.stringify(reply))).toEqual(reply);
  });

  it('are rejected if a destination looks like an ssh option', () => {
    const evil = '-oProxyCommand=id';
    for (const reply of [
      { ...placed, destination: evil },
      { op: 'nodes', id: 1, nodes: [{ ...node, destination: evil }] },
    ]) {
      expect(decodeControlReply(JSON.stringify(reply))).toBeUndefined();
    }
  });
});

describe('an invalid line', () => {
  it('never makes a decoder throw', async () => {
    const line = fc.oneof(fc.string({ unit: 'binary' }), fc.json());
    await fc.assert(
      fc.property(line, (text) => {
        decodeControlRequest(text);
        decodeControlReply(text);
      }),
    );
  });

  it.each([
    ['{"op":"place","id":7,"constraints":{}}', { ok: false, id: 7 }],
    ['{"op":"place","id":7}', { ok: false, id: 7 }],
    ['{"op":"dance","id":1}', { ok: false, id: 1 }],
    ['{"op":"finished","job":-1}', { ok: false }],
    ['[]', { ok: false }],
  ])('is rejected, with its id if it has one: %s', (line, expected) => {
    expect(decodeControlRequest(line)).toMatchObject(expected);
  });

  const place = (fields: string): string =>
    `{"op":"place","id":1,"constraints":{"only":[],"exclude":[],${fields}}}`;

  it.each([
    ['constraints.memoryBytes', place('"cpus":1')],
    ['constraints.cpus', place('"cpus":1e999,"memoryBytes":0')],
    ['constraints.memoryBytes', place('"cpus":1,"memoryBytes":0.5')],
    ['constraints.cpus', place(`"cpus":"a\\nb${'c'.repeat(999)}","memoryBytes":0`)],
    ['constraints.cpus', place('"__proto__":{"cpus":1},"memoryBytes":0')],
    ['op', '{"op":"best","id":1}'],
    ['op', `{"op":${'['.repeat(30_000)}${']'.repeat(30_000)}}`],
  ])('is rejected with a short one-line reason that names %s (%#)', (field, line) => {
    const reason = new RegExp(`^malformed request: ${field}: .{1,200}$`);
    expect(decodeControlRequest(line)).toMatchObject({ reason: expect.stringMatching(reason) });
  });
});

describe('a request', () => {
  it('may have fields from a later version, which are dropped', () => {
    const request = { op: 'nodes', id: 1 };
    const line = JSON.stringify({ ...request, later: true });
    expect(decodeControlRequest(line)).toEqual({ ok: true, request });
  });

  it.each([
    [0, { isFractional: undefined }],
    [1, { isFractional: true }],
    [2, { isFractional: undefined }],
  ])('for %i GPUs retains only the flags that apply', (gpus, flags) => {
    const wait = { gpus, gpuMemoryBytes: 0, waitedMs: 0 };
    const constraints = {
      ...defaultConstraints,
      wait: { ...wait, isFractional: true },
    };
    const expected = {
      ...defaultConstraints,
      wait: { ...wait, isFractional: flags.isFractional },
    };
    expect(decodeControlRequest(JSON.stringify({ op: 'place', id: 1, constraints }))).toEqual({
      ok: true,
      request: { op: 'place', id: 1, constraints: expected },
    });
  });
});
