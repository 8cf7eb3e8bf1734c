/** Tests the project's own lint rules, in oxlint. */
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const root = join(import.meta.dirname, '../../../..');

/** Each line of code, and the rule that it breaks. */
const cases = [
  ['a = 1; a++; for (a = 0; a < 9; a += 1);', ''],
  ['print(`${(a = 1)}`);', 'no-nested-assignment'],
  ['if (++a > 3) stop();', 'no-nested-assignment'],
  ['for (; (a = next()); );', 'no-nested-assignment'],
  ['if (seen.has(a)) seen.delete(a);', ''],
  ['a = b ?? (() => seen.delete(a));', ''],
  ['if (!seen.delete(a)) stop();', 'no-effect-in-condition'],
  ['a = () => stdin.end() && exited;', 'no-effect-in-condition'],
  ['{ let a, b, c, d = 0; use(() => { [a, b, c] = d; }); }', ''],
  ['{ let a, b, c, d; [a, b, c, d] = e; }', ''],
  ['{ let a, b, c, d; use(() => { [a, b, c, d] = e; }); }', 'max-shared-variables'],
];

test('the rules reject only compressed code', { tags: ['slow'] }, () => {
  const path = `${createTemporaryDirectory()}/cases.ts`;
  writeFileSync(path, cases.map(([code]) => code).join('\n'));
  const args = ['--format=unix', '--config=.oxlintrc.json', path];
  const { stdout } = spawnSync('node_modules/.bin/oxlint', args, { cwd: root, encoding: 'utf8' });
  const findings = [...stdout.matchAll(/:(\d+):\d+:.*dsh\((.*)\)/g)];
  const rules = new Map(findings.map(([, line, rule]) => [Number(line), rule]));
  expect(cases.map(([code], index) => [code, rules.get(index + 1) ?? ''])).toEqual(cases);
});
