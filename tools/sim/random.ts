/**
 * Provides seeded random numbers and distributions. Each part of a simulation uses its own named
 * stream of random numbers, so that a change in one part does not affect the other parts.
 */
import { nodeId } from '../../src/core/cluster/cluster.ts';

/** A generator of uniformly distributed numbers in [0, 1). */
export type Random = () => number;

/**
 * Returns the generator for a seed and stream name. The algorithm is sfc32 from Doty-Humphrey's
 * PractRand, and has 128 bits of state and a period of at least 2^32.
 */
export function createRandom(seed: number, name: string): Random {
  const state = { a: seed | 0, b: nodeId(name) | 0, c: Math.floor(seed / 2 ** 32) | 0, count: 1 };
  // A small seed sets few bits of the state, so discard the first outputs.
  for (let round = 0; round < 15; round += 1) advance(state);
  return () => advance(state);
}

/** Performs one round of sfc32 on its four 32-bit words, and returns a number in [0, 1). */
function advance(state: { a: number; b: number; c: number; count: number }): number {
  const { a, b, c, count } = state;
  const sum = (((a + b) | 0) + count) | 0;
  state.count = (count + 1) | 0;
  state.a = b ^ (b >>> 9);
  state.b = (c + (c << 3)) | 0;
  state.c = (((c << 21) | (c >>> 11)) + sum) | 0;
  return (sum >>> 0) / 2 ** 32;
}

/** Draws from an exponential distribution with the given mean. */
export function exponential(random: Random, mean: number): number {
  return -mean * Math.log(1 - random());
}

/**
 * Draws from a bounded Pareto distribution with the given mean, shape 1.5, and a maximum of 1,000
 * times its minimum.
 */
export function boundedPareto(random: Random, mean: number): number {
  const shape = 1.5;
  const ratio = 1000;
  const tail = ratio ** -shape;
  const meanOfUnit = ((shape / (shape - 1)) * (1 - ratio ** (1 - shape))) / (1 - tail);
  return (mean / meanOfUnit) * (1 - random() * (1 - tail)) ** (-1 / shape);
}

/** Returns a uniformly random element. `items` must not be empty. */
export function pick<T>(random: Random, items: readonly T[]): T {
  return items[Math.floor(random() * items.length)]!;
}
