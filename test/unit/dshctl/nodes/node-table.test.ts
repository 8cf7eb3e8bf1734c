/** Tests the node table, its sort orders, and the text table layout that it uses. */
import { stripVTControlCharacters } from 'node:util';
import * as fc from 'fast-check';
import stringWidth from 'string-width';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import {
  formatTable,
  plainOutput,
  type TextColumn,
  truncateText,
} from '../../../../src/core/text/text-table.ts';
import type { NodeStatus } from '../../../../src/core/wire/node-status.ts';
import { formatNodes, summarizeNodes } from '../../../../src/dshctl/nodes/node-table.ts';
import { compareBy, type SortField, sortFields } from '../../../../src/dshctl/nodes/node-order.ts';
import { detectScreen, type Screen } from '../../../../src/dshctl/screen.ts';
import { makeNode } from '../fixtures.ts';

const nodes: readonly NodeStatus[] = [
  makeNode({ name: 'h10', load: 4, cpus: 2, note: 'a note that is long enough to be cut' }),
  makeNode({ name: 'h2', self: true, load: 0.5 }),
  makeNode({ name: 'h1', state: 'down', cost: null, note: 'last seen 5.0 s ago' }),
  makeNode({ name: 'h3', state: 'unknown', cost: null, note: 'never seen' }),
];

function terminal(columns: number, environment: NodeJS.ProcessEnv = {}): Screen {
  return detectScreen({ LANG: 'C.UTF-8', ...environment }, { isTTY: true, columns });
}

describe('the node table', () => {
  beforeAll(() => void vi.stubEnv('FORCE_COLOR', '1'));
  afterAll(() => void vi.unstubAllEnvs());

  test.each([20, 30, 40, 60, 80, 100, 200])('fits into %i columns', (columns) => {
    const lines = formatNodes(nodes, terminal(columns)).map((line) =>
      stripVTControlCharacters(line),
    );
    // The required columns do not fit into fewer than 40.
    const maxWidth = Math.max(columns, 40);
    expect(lines.filter((line) => stringWidth(line) > maxWidth)).toEqual([]);
    expect(lines).toHaveLength(5);
  });

  test('drops the least important columns first on a narrow terminal', () => {
    const titles = (columns: number): string[] =>
      stripVTControlCharacters(formatNodes(nodes, terminal(columns))[0]!).split(/ +/);
    expect(titles(200)).toEqual(
      'node busy state load cpus free jobs used resv age rtt warm mount cost via version note'.split(
        ' ',
      ),
    );
    expect(titles(74)).toEqual('node busy state load cpus free jobs used resv note'.split(' '));
    expect(titles(40)).toEqual('node state load free jobs'.split(' '));
  });

  test('shows bars and colors only on a terminal', () => {
    const rich = formatNodes(nodes, terminal(120)).join('\n');
    expect(rich).toContain('\u001b[31m██████████\u001b[39m');
    expect(rich).toContain('\u001b[1mh2*');
    const plain = formatNodes(nodes, detectScreen({}, {})).join('\n');
    expect(plain).toMatch(/^[\x20-\x7e\n]*$/);
    expect(formatNodes(nodes, terminal(120, { LC_ALL: 'C' })).join()).toContain('##########');
  });

  test('shows an idle node as full if all its CPUs are reserved', () => {
    const reserved = makeNode({ name: 'h1', load: 0, cpus: 4, usedCpus: 0, reservedCpus: 4 });
    expect(formatNodes([reserved], terminal(80))[1]).toMatch(/█{10}.* 0\.0 +4 /);
  });

  test('shows no metrics for a node that has never reported', () => {
    const lines = formatNodes(nodes, detectScreen({}, {}));
    expect(lines[4]).toMatch(/^h3 +unknown( +-){13} +never seen$/);
    expect(lines[2]).toContain('-');
    expect(lines[2]!.split(/ +/)).toContain('h2*');
  });

  test('sums only the usable nodes in its summary', () => {
    expect(summarizeNodes(nodes)).toBe(
      '2 of 4 nodes usable, load 4.5 on 6 cpus, 4GiB free, 0 jobs',
    );
  });
});

test('nodes are sorted by each field, with ties broken by name', () => {
  const names = (field: SortField): string[] =>
    nodes.toSorted(compareBy(field)).map(({ name }) => name);
  expect(names('name')).toEqual(['h1', 'h2', 'h3', 'h10']);
  expect(names('load')[0]).toBe('h10');
  expect(names('jobs')).toEqual(['h1', 'h2', 'h3', 'h10']);
  expect(names('cost').slice(2)).toEqual(['h1', 'h3']);
  expect(sortFields.map((field) => names(field).length)).toEqual(sortFields.map(() => 4));
});

describe('a table', () => {
  const columns: TextColumn<string>[] = [
    { title: 'a', isNumber: false, text: (row) => row },
    { title: 'b', isNumber: true, text: (row) => String(row.length) },
    { title: 'c', isNumber: false, text: (row) => row },
  ];

  test('is aligned by display width', () => {
    expect(formatTable(columns, ['x', '日本', 'e\u0301'])).toEqual([
      'a     b  c',
      'x     1  x',
      '日本  2  日本',
      'e\u0301     2  e\u0301',
    ]);
  });

  test('truncates only its last column', () => {
    const output = { ...plainOutput, columns: 24 };
    expect(formatTable(columns, ['1234567890'], output)[1]).toBe('1234567890  10  1234567…');
  });

  test('replaces control characters', () => {
    expect(formatTable(columns, ['\u001b[2J\n\t'])[1]).toBe('?[2J??  6  ?[2J??');
  });

  test('keeps leading spaces, and has one line per row whatever the characters', async () => {
    expect(formatTable(columns, ['  x', 'four'])[1]).toBe('  x   3    x');
    await fc.assert(
      fc.property(fc.array(fc.string({ unit: 'grapheme' })), fc.nat(60), (rows, width) => {
        const withEndMarker: TextColumn<string>[] = [
          ...columns,
          { ...columns[0]!, text: () => '|' },
        ];
        expect(
          formatTable(withEndMarker, rows)
            .slice(1)
            .map((line) => line.at(-1)),
        ).toEqual(rows.map(() => '|'));
        expect(() => formatTable(columns, rows, { ...plainOutput, columns: width })).not.toThrow();
      }),
    );
  });

  test('is empty if it has no rows', () => {
    expect(formatTable(columns, [])).toEqual([]);
  });
});

test.each([
  ['abc', 3, 'abc'],
  ['abcd', 3, 'ab…'],
  ['日本語', 5, '日本…'],
  ['日本語', 4, '日…'],
  ['❤️❤️❤️', 5, '❤️❤️…'],
  ['abc', 1, '…'],
  ['abc', 0, ''],
])('%s is truncated to %i columns: %s', (text, columns, truncated) => {
  expect(truncateText(text, columns)).toBe(truncated);
});
