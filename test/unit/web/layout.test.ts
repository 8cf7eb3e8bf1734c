/** Tests the formatting, routing and layout code of the web page, which needs no browser. */
import { describe, expect, it, test } from 'vitest';
import * as format from '../../../src/web/format.ts';
import {
  heatLevelOf,
  layOutJobs,
  moveInGrid,
  userColorIndex,
  USER_COLORS,
} from '../../../src/web/layout.ts';
import { jobHref, nodeHref, parseRoute } from '../../../src/web/route.ts';
import { fakeJobReport, fakeNodeStatus } from '../../fixtures/fake-reports.ts';

const GIBIBYTE = 2 ** 30;

test.each([
  [format.formatLoad(0.126), '0.13'],
  [format.formatLoad(12.34), '12.3'],
  [format.formatLoad(12_345.6), '12,346'],
  [format.formatCpus(8), '8'],
  [format.formatCpus(2.5), '2.5'],
  [format.formatBytes(512 * 2 ** 20), '512 MiB'],
  [format.formatBytes(3.1 * GIBIBYTE), '3.1 GiB'],
  [format.formatBytes(30 * GIBIBYTE), '30 GiB'],
  [format.formatBytes(4096 * GIBIBYTE), '4 TiB'],
  [format.formatBytes(0), '0 B'],
  [format.formatCount(1, 'job'), '1 job'],
  [format.formatCount(1000, 'node'), '1,000 nodes'],
])('a number is formatted as %s', (text, expected) => expect(text).toBe(expected));

describe('a URL fragment', () => {
  it.each([
    ['', { view: '', name: '' }],
    ['#/', { view: '', name: '' }],
    ['#/node/n1', { view: 'node', name: 'n1' }],
    ['#/node/%', { view: 'node', name: '%' }],
  ])('%j selects the expected view', (hash, route) => expect(parseRoute(hash)).toEqual(route));

  it('round-trips any node name and job ID', () => {
    const name = 'a/b#c%20ü';
    expect(parseRoute(nodeHref(name))).toEqual({ view: 'node', name });
    expect(parseRoute(jobHref({ user: 'ada', id: '5_1%20' }))).toEqual({
      view: 'job',
      name: 'ada/5_1%20',
    });
  });
});

describe('the heat level of a node', () => {
  it.each([
    [{ usedCpus: 0 }, 0],
    [{ usedCpus: 0.1 }, 1],
    [{ usedCpus: 2 }, 4],
    [{ usedCpus: 4 }, 8],
    [{ usedCpus: 4.1 }, 9],
    [{ usedCpus: 4, cost: null }, undefined],
    [{ usedCpus: 0, cpus: 0 }, 0],
  ])('by used CPUs: %j', (overrides, heat) => {
    expect(heatLevelOf(fakeNodeStatus('n1', overrides), 'used')).toBe(heat);
  });

  it.each([
    [16, 0],
    [8, 5],
    [0.7, 9],
  ])('by memory: %i of 16 GiB free', (free, heat) => {
    const node = fakeNodeStatus('n1', { freeBytes: free * GIBIBYTE });
    expect(heatLevelOf(node, 'memory')).toBe(heat);
  });
});

test.each([
  ['ArrowRight', 0, 1],
  ['ArrowDown', 1, 5],
  ['ArrowUp', 1, 1],
  ['ArrowLeft', 0, 0],
  ['ArrowDown', 8, 8],
  ['Home', 7, 0],
  ['End', 0, 9],
  ['x', 3, undefined],
])('%s moves from cell %i to %s in a grid of ten cells and four columns', (key, from, to) => {
  expect(moveInGrid(key, from, 10, 4)).toBe(to);
});

describe('the timeline', () => {
  const rows = (...reports: Parameters<typeof fakeJobReport>[1][]) =>
    reports.map((report, index) => fakeJobReport(index + 1, report));

  it('puts overlapping jobs in separate lanes, and consecutive jobs in the same lane', () => {
    const { rows: found, windowSeconds } = layOutJobs(
      rows(
        { placedSecondsAgo: 60, finishedSecondsAgo: 30 },
        { placedSecondsAgo: 45 },
        { placedSecondsAgo: 15 },
      ),
    );
    expect(windowSeconds).toBe(60);
    expect(found).toHaveLength(1);
    expect(found[0]).toMatchObject({ node: 'n2', lanes: 2 });
    const bars = found[0]!.bars.map(({ lane, from, to }) => [lane, from, to]);
    expect(bars).toEqual([
      [0, 0, 0.5],
      [1, 0.25, 1],
      [0, 0.75, 1],
    ]);
  });

  it('omits jobs that finished more than ten minutes ago', () => {
    const old = { placedSecondsAgo: 5000, finishedSecondsAgo: 601 };
    expect(layOutJobs(rows(old)).rows).toEqual([]);
    const long = layOutJobs(rows({ placedSecondsAgo: 5000 }));
    expect(long.rows[0]!.bars).toMatchObject([{ from: 0, to: 1 }]);
  });

  it('shows at most 24 nodes, and counts the rest', () => {
    const many = Array.from({ length: 30 }, (_, index) => ({ node: `n${index}` }));
    const { rows: found, omittedNodes } = layOutJobs(rows(...many));
    expect(found).toHaveLength(24);
    expect(omittedNodes).toBe(6);
  });

  it('assigns each user a stable color', () => {
    for (const user of ['', 'ada', 'root', 'größe']) {
      expect(userColorIndex(user)).toBeGreaterThanOrEqual(0);
      expect(userColorIndex(user)).toBeLessThan(USER_COLORS);
      expect(userColorIndex(user)).toBe(userColorIndex(user));
    }
  });
});
