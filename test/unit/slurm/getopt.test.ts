/** Compares the parser with getopt(1) of util-linux, which calls getopt_long(3) as Slurm does. */
import { spawnSync } from 'node:child_process';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { getopt, type GetoptSpec } from '../../../src/slurm/getopt.ts';

const specs: readonly GetoptSpec[] = [
  { name: 'mem', short: undefined, value: 'required' },
  { name: 'mem-per-cpu', short: 'm', value: 'required' },
  { name: 'nice', short: 'k', value: 'optional' },
  { name: 'wait', short: 'W', value: 'none' },
  { name: 'verbose', short: 'v', value: 'none' },
];
const commandLines = fc.array(
  fc.constantFrom(
    ...'--mem --mem=1 --me --mem- --mem-p= --nice --ni=5 --wait --w --wait=1 --x -- - job'.split(
      ' ',
    ),
    ...'-m -m1 -vm -vWm2 -k -k3 -vk -Wv -x'.split(' '),
  ),
  { maxLength: 4 },
);

/** Returns the normalized arguments that getopt(1) prints, or undefined after an error. */
function parseWithLibc(args: readonly string[], stops: boolean): string[] | undefined {
  const tables = [
    '-o',
    `${stops ? '+' : ''}m:k::Wv`,
    '-l',
    'mem:,mem-per-cpu:,nice::,wait,verbose',
  ];
  const { status, stdout } = spawnSync('getopt', [...tables, '--', ...args], { encoding: 'utf8' });
  const toLong = (arg: string) => specs.find(({ short }) => arg === `-${short}`)?.name;
  const printed = stdout.trim().split(' ');
  return status === 0 ? printed.map((arg) => (toLong(arg) ? `--${toLong(arg)}` : arg)) : undefined;
}

function parse(args: readonly string[], stops: boolean): string[] {
  const { options, operands } = getopt(specs, args, stops);
  const isFlag = (name: string) => specs.find((spec) => spec.name === name)!.value === 'none';
  return [
    ...options.flatMap(([name, value]) => [`--${name}`, ...(isFlag(name) ? [] : [`'${value}'`])]),
    '--',
    ...operands.map((operand) => `'${operand}'`),
  ];
}

test('options, operands and errors match those of getopt_long', { tags: ['slow'] }, async () => {
  await fc.assert(
    fc.property(commandLines, fc.boolean(), (args, stops) => {
      const expected = parseWithLibc(args, stops);
      if (expected) expect(parse(args, stops)).toEqual(expected);
      else expect(() => parse(args, stops)).toThrow(/option/);
    }),
    { numRuns: 200 },
  );
});
