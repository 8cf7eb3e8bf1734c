/**
 * `node tools/ci/lint.mjs clang-format|shellcheck [OPTION…]`: runs a linter on all files of its
 * language. A missing linter is skipped with a notice, except in CI.
 */
import { existsSync, readFileSync } from 'node:fs';
import { execa } from 'execa';
import { explainMissing, isOnPath } from '../provision/debian-packages.mjs';
import { say } from '../build/process.mjs';

/** @type {Record<string, (path: string) => boolean>} */
const selectors = {
  'clang-format': (path) => /\.[ch]$/.test(path),
  shellcheck: (path) => path.endsWith('.sh') || /^#!.*\b(ba)?sh\b/.test(readFileSync(path, 'utf8')),
};

const [linter = '', ...options] = process.argv.slice(2);
const isSelected = selectors[linter];
if (!isSelected) throw new Error(`expected one of ${Object.keys(selectors).join(', ')}`);
if (!isOnPath(linter)) {
  say(`skipped ${linter}: ${explainMissing([linter])}`);
  process.exit(process.env.DSH_TEST_CI ? 1 : 0);
}

const { stdout } = await execa({ lines: true })`git ls-files --cached --others --exclude-standard`;
const files = stdout.filter((path) => existsSync(path) && isSelected(path));
const { failed } = await execa({ stdio: 'inherit', reject: false })`${linter} ${options} ${files}`;
process.exitCode = failed ? 1 : 0;
