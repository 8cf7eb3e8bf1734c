/**
 * Runs a linter on all files in the language that it checks. A missing linter is skipped with a
 * notice, except in CI, where it is an error.
 *
 *     node tools/ci/lint.mjs clang-format|shellcheck [OPTION…]
 */
import { existsSync, readFileSync } from 'node:fs';
import { execa } from 'execa';
import { formatMissingPackagesMessage, isOnPath } from '../provision/debian-packages.mjs';
import { log } from '../build/process.mjs';

/** @type {Record<string, (path: string) => boolean>} */
const fileFiltersByLinter = {
  'clang-format': (path) => /\.[ch]$/.test(path),
  shellcheck: (path) => path.endsWith('.sh') || /^#!.*\b(ba)?sh\b/.test(readFileSync(path, 'utf8')),
};

const [linter = '', ...options] = process.argv.slice(2);
const isSelected = fileFiltersByLinter[linter];
if (!isSelected) throw new Error(`expected one of ${Object.keys(fileFiltersByLinter).join(', ')}`);
if (!isOnPath(linter)) {
  log(`skipped ${linter}: ${formatMissingPackagesMessage([linter])}`);
  process.exit(process.env.DSH_TEST_MODE === 'ci' ? 1 : 0);
}

const { stdout } = await execa({ lines: true })`git ls-files --cached --others --exclude-standard`;
const files = stdout.filter((path) => existsSync(path) && isSelected(path));
const { failed } = await execa({ stdio: 'inherit', reject: false })`${linter} ${options} ${files}`;
process.exitCode = failed ? 1 : 0;
