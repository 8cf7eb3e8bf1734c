/** Tests the rendering and key bindings of `dshctl top`, without a terminal. */
import { stripVTControlCharacters } from 'node:util';
import { renderToString } from 'ink';
import { createElement } from 'react';
import { describe, expect, test } from 'vitest';
import stringWidth from 'string-width';
import { detectScreen } from '../../../src/dshctl/screen.ts';
import {
  createTopState,
  handleKey,
  applyPollResult,
  type TopState,
} from '../../../src/dshctl/top/state.ts';
import { countFittingNodeRows, TopView, type TopFrame } from '../../../src/dshctl/top/view.tsx';
import { makeJob, makeNode } from './fixtures.ts';

function frameOf(columns: number, rows: number): TopFrame {
  const screen = detectScreen({ LANG: 'C.UTF-8' }, { isTTY: true, columns });
  return { rows, screen, timeOfDay: '12:00:00', user: 'ann' };
}

const size = frameOf(80, 24);
const draw = (state: TopState, frame = size): string[] =>
  stripVTControlCharacters(
    renderToString(createElement(TopView, { state, frame }), frame.screen),
  ).split('\n');
const press = (state: TopState, ...keys: readonly string[]): TopState =>
  keys.reduce(
    (current, key) => handleKey(current, key, countFittingNodeRows(current, size)),
    state,
  );

function cluster(count: number, jobCount = 0): TopState {
  const nodes = Array.from({ length: count }, (_, index) =>
    makeNode({ name: `h${index + 1}`, load: (index * 7) % 9, self: index === 0 }),
  );
  const jobs = Array.from({ length: jobCount }, (_, index) =>
    makeJob({ job: index + 1, node: `h${1 + (index % count)}`, user: index % 2 ? 'bob' : 'ann' }),
  );
  return applyPollResult(createTopState('name'), nodes, jobs);
}

const selectedOf = (state: TopState): string | undefined =>
  draw(state)
    .find((line) => line.startsWith('> '))
    ?.split(' ')[1];

describe('a screen', () => {
  test.each([
    [80, 24],
    [200, 60],
    [60, 10],
  ])(
    'of %i columns and %i rows never overflows, whatever the number of nodes and jobs',
    (columns, rows) => {
      for (const state of [cluster(4), cluster(4, 3), cluster(1000), cluster(1000, 500)]) {
        for (const variant of [state, press(state, 'downArrow', 'return'), press(state, '?')]) {
          const lines = draw(variant, frameOf(columns, rows));
          expect(lines.length).toBeLessThanOrEqual(rows);
          expect(lines.filter((line) => stringWidth(line) > columns)).toEqual([]);
        }
      }
    },
  );

  test('shows all nodes and jobs if they fit', () => {
    const text = draw(cluster(4, 3)).join('\n');
    for (const name of ['h1*', 'h2', 'h3', 'h4']) expect(text).toMatch(`\n  ${name} `);
    expect(text).toContain('\n3 running, 0 pending from this node\n');
    expect(text).toMatch(/\n +f1 +ann +running +- +h1 +1 +- +3s +- {2}gcc -c a\.c(\n|$)/);
  });

  test('shows GPUs instead of jobs', () => {
    const gpu = {
      kind: 'nvidia',
      model: 'H200',
      totalBytes: 2 ** 37,
      usedBytes: 0,
      reservedBytes: 0,
      externalBytes: 0,
      heldSeconds: 0,
    } as const;
    const gpus = [
      { index: 0, state: 'allocated', user: 'ann', ...gpu },
      { index: 1, state: 'free', user: '', ...gpu },
    ] as const;
    const state = applyPollResult(createTopState('name'), [makeNode({ name: 'h1', gpus })], []);
    const text = draw(press(state, 'g')).join('\n');
    expect(text).toMatch(
      /\n2 GPUs\n +gpu .*\n +h1\/gpu0 +allocated +128GiB .* ann +- +H200\n +h1\/gpu1 +free /,
    );
    expect(draw(press(state, 'g', 'g')).join('\n')).toContain('0 running, 0 pending');
  });

  test('shows the visible range of many nodes, and reserves rows for jobs', () => {
    expect(draw(cluster(1000, 50))).toContainEqual(
      expect.stringMatching(/^50 running, 0 pending from this node; nodes 1 to 1\d of 1000$/),
    );
    expect(draw(cluster(1000, 50)).filter((line) => line.includes('gcc')).length).toBeGreaterThan(
      3,
    );
  });

  test('shows the history of the load per CPU as a sparkline', () => {
    let state = createTopState('name');
    for (const load of [0, 1, 2, 4, 9]) {
      state = applyPollResult(state, [makeNode({ name: 'h1', load })], []);
    }
    expect(draw(state)[3]).toContain('  ▂▄██');
  });
});

describe('keys', () => {
  test('move the cursor, and stop at the first and last node', () => {
    const state = cluster(30);
    expect(selectedOf(state)).toBeUndefined();
    expect(selectedOf(press(state, 'downArrow'))).toBe('h1*');
    expect(selectedOf(press(state, 'downArrow', 'j', 'downArrow'))).toBe('h3');
    expect(selectedOf(press(state, 'downArrow', 'j', 'k', 'upArrow', 'upArrow'))).toBe('h1*');
    expect(selectedOf(press(state, 'end'))).toBe('h1*');
    expect(selectedOf(press(state, 'downArrow', 'end', 'downArrow'))).toBe('h30');
    expect(selectedOf(press(state, 'downArrow', 'end', 'pageUp', 'home'))).toBe('h1*');
    const paged = Number(selectedOf(press(state, 'downArrow', 'pageDown'))!.slice(1));
    expect(paged).toBeGreaterThan(10);
  });

  test('change the sort order', () => {
    const state = press(cluster(9), 's');
    expect(draw(state)[1]).toContain('sort load');
    expect(draw(state)[3]!.trim().split(/ +/)[0]).toBe('h6');
  });

  test('toggle between one node with its jobs and all nodes', () => {
    const zoomed = press(cluster(4, 8), 'downArrow', 'downArrow', 'return');
    expect(draw(zoomed).join('\n')).not.toContain('h3');
    expect(draw(zoomed)).toContain('2 running, 0 pending from this node');
    expect(draw(press(zoomed, 'escape')).join('\n')).toContain('h3');
    expect(draw(press(zoomed, 'downArrow', 'return')).join('\n')).toContain('h3');
  });

  test('filter by node, state, user and command while typing', () => {
    const state = cluster(12, 3);
    const nodesOf = (text: string): string[] =>
      draw(press(state, '/', ...text.split(''), 'return'))
        .slice(3)
        .flatMap((line) => /^ {2}(h\d+\*?) /.exec(line)?.[1] ?? []);
    expect(nodesOf('h1')).toEqual(['h1*', 'h10', 'h11', 'h12']);
    expect(nodesOf('ok')).toHaveLength(12);
    expect(nodesOf('bob')).toEqual(['h2']);
    expect(nodesOf('gcc')).toEqual(['h1*', 'h2', 'h3']);
    expect(draw(press(state, '/', ...'nothing'.split(''))).join('\n')).toContain('no node matches');
    expect(draw(press(state, '/', 'q', 'backspace', 'h', '2'))[1]).toContain('filter h2_');
    expect(draw(press(state, '/', 'h', '2', 'escape'))[1]).not.toContain('filter');
  });

  test("hide other users' jobs, pause, show help and quit", () => {
    const state = cluster(4, 9);
    expect(draw(press(state, 'u'))).toContain('5 running, 0 pending from this node');
    expect(draw(press(state, 'p'))[1]).toContain('paused');
    expect(draw(press(state, '?')).join('\n')).toContain('press any key to return');
    expect(draw(press(state, '?', 'x'))).toEqual(draw(state));
    expect(press(state, 'q').shouldQuit).toBe(true);
    expect(press(state, '/', 'q').shouldQuit).toBe(false);
  });
});

test('shows an error and retains the last metrics when the daemon stops responding', () => {
  const state = { ...cluster(4), problem: 'dshd is not responding' };
  expect(draw(state)[0]).toBe('top 12:00:00  dshd is not responding');
  expect(draw(state).join('\n')).toContain('h4');
});
