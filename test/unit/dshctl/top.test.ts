/** Tests the rendering and key bindings of `dshctl top`, without a terminal. */
import { stripVTControlCharacters } from 'node:util';
import { renderToString } from 'ink';
import { createElement } from 'react';
import { describe, expect, test } from 'vitest';
import stringWidth from 'string-width';
import type { Gpu } from '../../../src/core/gpus.ts';
import { detectScreen } from '../../../src/dshctl/screen.ts';
import { divideRows } from '../../../src/dshctl/top/layout.ts';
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

function makeGpu(index: number, user: string): Gpu {
  const memory = { totalBytes: 2 ** 37, usedBytes: 0, reservedBytes: 0, externalBytes: 0 };
  const [state, utilization] = user ? (['allocated', 0.97] as const) : (['free', 0] as const);
  return {
    index,
    kind: 'nvidia',
    model: 'H200',
    state,
    user,
    utilization,
    heldSeconds: 0,
    ...memory,
  };
}

/** Returns a cluster in which ann's and bob's jobs take turns to hold the last GPU of each node. */
function gpuCluster(count: number, gpusPerNode: number, jobCount = count): TopState {
  const userOf = (index: number): string => (index % 2 ? 'bob' : 'ann');
  const last = gpusPerNode - 1;
  const nodes = cluster(count).nodes.map((node, at) => ({
    ...node,
    gpus: Array.from({ length: gpusPerNode }, (_, index) =>
      makeGpu(index, index === last ? userOf(at) : ''),
    ),
  }));
  const jobs = nodes.slice(0, jobCount).map(({ name }, at) =>
    makeJob({
      job: at + 1,
      id: String(1 + Math.floor(at / 2)),
      node: name,
      user: userOf(at),
      command: 'python train.py --lr 3e-4',
      gpus: 1,
      gpuIndexes: [last],
      gpuUtilization: 0.97,
    }),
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
      for (const state of [
        cluster(4),
        cluster(4, 3),
        cluster(1000),
        cluster(1000, 500),
        gpuCluster(8, 8),
      ]) {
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

describe('GPUs', () => {
  const listGpus = (state: TopState) =>
    draw(state)
      .join('\n')
      .match(/h\d\/gpu\d/g);

  test("appear between the nodes and the jobs, with other users' IDs qualified", () => {
    const text = draw(gpuCluster(2, 2)).join('\n');
    expect(text).toMatch(
      /^top 12:00:00 {2}2 of 4 GPUs free, 2 of 2 nodes usable, load 7.0 on 8 cpus\n/,
    );
    expect(text).toMatch(/\n {2}h2 .* 1 of 2.*\n *\n4 GPUs\n/);
    expect(text).toMatch(/\n {2}h1\/gpu1 +allocated .* 97% +ann +1 +H200\n/);
    expect(text).toMatch(/\n {2}h2\/gpu1 +allocated .* 97% +bob +bob\/1 +H200\n *\n2 running/);
    expect(text).toMatch(/\n {2}bob\/1 +bob +running .* 97% +3s +python train.py --lr 3e-4$/);
  });

  test('are not mentioned in a cluster that has none', () => {
    expect(draw(cluster(4, 3)).join('\n')).not.toMatch(/GPU|free gpus|gpu%/);
  });

  test('that do not fit are counted, and the free ones are omitted first', () => {
    const state = gpuCluster(8, 8);
    expect(draw(state)).toContain('64 GPUs, 59 not shown (press g); nodes 1 to 5 of 8');
    expect(listGpus(state)).toEqual(['h1/gpu7', 'h2/gpu7', 'h3/gpu7', 'h4/gpu7', 'h5/gpu7']);
    expect(draw(state).filter((line) => line.includes('train.py'))).toHaveLength(5);
    expect(draw(gpuCluster(8, 8, 0)).at(-1)).toBe('0 running, 0 pending from this node');
  });

  test("get the rows of the jobs with g, and include the selected node's", () => {
    const state = press(gpuCluster(8, 8), 'g');
    expect(draw(state)).toContain('64 GPUs, 54 not shown (select a node)');
    expect(
      listGpus(press(state, 'j', 'end'))!.filter((name) => name.startsWith('h8')),
    ).toHaveLength(8);
    expect(draw(press(state, 'g'))).toContain('8 running, 0 pending from this node');
  });

  test('of a node that is down are not free', () => {
    const { nodes } = gpuCluster(2, 2);
    const down = { ...nodes[1]!, state: 'down', cost: null } as const;
    const text = draw(applyPollResult(createTopState('name'), [nodes[0]!, down], [])).join('\n');
    expect(text).toContain('1 of 4 GPUs free');
    expect(text).toMatch(/h2\/gpu0 +down .* - +- +- +H200/);
  });
});

test.each([
  // Nodes, GPUs and jobs: wanted, and shown.
  [
    [2, 4, 3],
    [2, 4, 3],
  ],
  [
    [2, 64, 3],
    [2, 9, 3],
  ],
  [
    [2, 4, 500],
    [2, 4, 8],
  ],
  [
    [8, 64, 30],
    [4, 5, 5],
  ],
  [
    [1000, 2, 1],
    [11, 2, 1],
  ],
  [
    [8, 64, 0],
    [8, 9, 0],
  ],
  [
    [1000, 0, 50],
    [12, 0, 5],
  ],
] as const)('21 rows are divided between %j as %j', ([nodes, gpus, jobs], shown) => {
  const rows = divideRows({ nodes, gpus, jobs }, 21);
  expect([rows.nodes, rows.gpus, rows.jobs]).toEqual(shown);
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
