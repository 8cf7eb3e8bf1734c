/**
 * Parsers for option values, for use with commander. Each throws an InvalidArgumentError that
 * states the expected format. `native/client/options/option-values.c` accepts the same syntax.
 */
import { resolve } from 'node:path';
import { InvalidArgumentError } from '@commander-js/extra-typings';
import { parseDurationMs } from '../core/text/quantity.ts';

/** Parses a DURATION such as `30`, `1.5` or `2m` into milliseconds. */
export function durationMs(text: string): number {
  return parseDurationMs(text) ?? reject('seconds such as 5 or 1.5, or 2m, 1h, up to 24d');
}

/** Parses an age into milliseconds. It needs a unit, because `30` would select nearly everything. */
export function ageMs(text: string): number {
  const ms = /[a-z]$/.test(text) ? parseDurationMs(text, Infinity) : undefined;
  return ms ?? reject('a duration with a unit, such as 12h or 30d');
}

/** Returns a parser for decimal integers from `min` to `max`, inclusive. */
export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    return value >= min && value <= max ? value : reject(`an integer from ${min} to ${max}`);
  };
}

/** Rejects an empty value, which usually comes from an unset shell variable. */
export function nonEmpty(text: string): string {
  return text || reject('a value');
}

/** Resolves a non-empty path against the current directory. */
export function absolutePath(text: string): string {
  return resolve(nonEmpty(text));
}

function reject(expected: string): never {
  throw new InvalidArgumentError(`expected ${expected}`);
}
