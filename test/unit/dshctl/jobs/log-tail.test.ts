/** Compares the start of `dshctl logs -n` with tail(1), for logs that consist of several files. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { findLastLines } from '../../../../src/dshctl/jobs/log-tail.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

/** Stores each text as a segment, and returns what follows the position of the last lines. */
function readLastLines(texts: readonly string[], lineCount: number): string {
  const files = texts.map((text, segment) => {
    writeFileSync(`${directory}/${segment}`, text);
    return { path: `${directory}/${segment}`, segment, size: text.length };
  });
  const { offsets, segment: first } = findLastLines(files, lineCount);
  const printed = files.filter(({ segment }) => segment >= first);
  return printed.map(({ path, segment }) => texts[segment]!.slice(offsets.get(path))).join('');
}

test('the last lines are those of tail -n, wherever the segments end', async () => {
  const piece = fc.constantFrom('a', '\n', '\n\n', '\r\n', '\r', `${'b'.repeat(30_000)}\n`);
  const text = fc.array(piece, { maxLength: 8 }).map((pieces) => pieces.join(''));
  await fc.assert(
    fc.property(fc.array(text, { maxLength: 4 }), fc.nat(12), (texts, lineCount) => {
      const tail = spawnSync('tail', ['-n', String(lineCount)], { input: texts.join('') });
      expect(readLastLines(texts, lineCount)).toBe(tail.stdout.toString());
    }),
  );
});

test('an endless progress bar is not printed from its start', () => {
  const bar = '\r[=====>    ]   50%'.padEnd(32).repeat(100_000);
  expect(readLastLines(['epoch 1\n', bar], 3)).toHaveLength(65_536 + 3 * 32 - 1);
});
