import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type ControlReply,
  decodeControlReply,
  type NodeView,
} from '../../../../src/core/wire/control.ts';
import { decodeControlRequest } from '../../../../src/core/wire/control-request.ts';
import { noWishes } from '../../../../src/core/wire/constraints.ts';

const view: NodeView = {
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

const explained: NodeView = {
  ...view,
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
    here: true,
  } as const;
  const replies: ControlReply[] = [
    placed,
    { op: 'refused', id: 1, reason: 'none' },
    { op: 'nodes', id: 1, nodes: [view, explained] },
    { op: 'jobs', id: 1, jobs: [] },
    { op: 'error', reason: 'no' },
    { op: 'error', id: 3, reason: 'no' },
  ];

  it.each(replies)('are read as they were sent: $op', (reply) => {
    expect(decodeControlReply(JSON.stringify(reply))).toEqual(reply);
  });

  it('never send ssh an option for a destination', () => {
    const evil = '-oProxyCommand=id';
    for (const reply of [
      { ...placed, destination: evil },
      { op: 'nodes', id: 1, nodes: [{ ...view, destination: evil }] },
    ]) {
      expect(decodeControlReply(JSON.stringify(reply))).toBeUndefined();
    }
  });
});

describe('what is no request or reply', () => {
  it('never throws', () => {
    const line = fc.oneof(fc.string({ unit: 'binary' }), fc.json());
    fc.assert(
      fc.property(line, (text) => {
        decodeControlRequest(text);
        decodeControlReply(text);
      }),
    );
  });

  it.each([
    ['{"op":"place","id":7,"wishes":{}}', { ok: false, id: 7 }],
    ['{"op":"place","id":7}', { ok: false, id: 7 }],
    ['{"op":"dance","id":1}', { ok: false, id: 1 }],
    ['{"op":"ended","job":-1}', { ok: false }],
    ['[]', { ok: false }],
  ])('is refused with the id that it has: %s', (line, answer) => {
    expect(decodeControlRequest(line)).toMatchObject(answer);
  });

  const place = (fields: string): string =>
    `{"op":"place","id":1,"wishes":{"only":[],"exclude":[],${fields}}}`;

  it.each([
    ['wishes.memoryBytes', place('"cpus":1')],
    ['wishes.cpus', place('"cpus":1e999,"memoryBytes":0')],
    ['wishes.memoryBytes', place('"cpus":1,"memoryBytes":0.5')],
    ['wishes.cpus', place(`"cpus":"a\\nb${'c'.repeat(999)}","memoryBytes":0`)],
    ['wishes.cpus', place('"__proto__":{"cpus":1},"memoryBytes":0')],
    ['op', '{"op":"best","id":1}'],
    ['op', `{"op":${'['.repeat(30_000)}${']'.repeat(30_000)}}`],
  ])('is refused in one short line that names %s (%#)', (field, line) => {
    const reason = new RegExp(`^malformed request: ${field}: .{1,200}$`);
    expect(decodeControlRequest(line)).toMatchObject({ reason: expect.stringMatching(reason) });
  });
});

describe('a request', () => {
  it('may have fields of a later version, which are dropped', () => {
    const request = { op: 'nodes', id: 1 };
    const line = JSON.stringify({ ...request, later: true });
    expect(decodeControlRequest(line)).toEqual({ ok: true, request });
  });

  it.each([
    [0, { isHeld: true, isPart: undefined }],
    [1, { isHeld: true, isPart: true }],
    [2, { isHeld: true, isPart: undefined }],
  ])('for %i GPUs keeps only the flags that apply', (gpus, flags) => {
    const wait = { gpus, gpuMemoryBytes: 0, waitedMs: 0 };
    const wishes = { ...noWishes, isHeld: true, wait: { ...wait, isPart: true } };
    const kept = { ...noWishes, isHeld: flags.isHeld, wait: { ...wait, isPart: flags.isPart } };
    expect(decodeControlRequest(JSON.stringify({ op: 'place', id: 1, wishes }))).toEqual({
      ok: true,
      request: { op: 'place', id: 1, wishes: kept },
    });
  });
});
