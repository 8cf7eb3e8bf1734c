/**
 * Runs the linters or the formatters, and names those that failed. A program that is not installed
 * is skipped with a notice, except in CI, where that is an error.
 *
 *     npm run check -- [NAME…]     all linters, or those named
 *     npm run format -- [NAME…]    the same with --fix, which rewrites files instead
 */
import { existsSync, readFileSync } from 'node:fs';
import { exitWithError, log, readOutput, run } from '../build/process.mjs';
import { isOnPath } from '../provision/debian-packages.mjs';

/**
 * The commands of each linter, as words separated by spaces. If a linter has `isInput`, the
 * project's files that match are appended to its commands.
 *
 * @type {Record<string, { check: string[], fix?: string[], isInput?: (path: string) => boolean }>}
 */
const linters = {
  tsc: { check: ['tsc -p .', 'tsc -p src/web'] },
  biome: { check: ['biome format .'], fix: ['biome format --write .'] },
  oxlint: { check: ['oxlint --type-aware'] },
  knip: { check: ['knip', 'knip --production'] },
  imports: { check: ['node tools/ci/check-imports.mjs'] },
  docstrings: {
    check: ['node tools/ci/check-docstrings.mjs'],
    isInput: (path) =>
      /^(?:src|native|tools)\/.*(?<!\.generated)\.(?:tsx?|[cm]js|[ch])$/.test(path),
  },
  links: {
    check: ['remark --frail --quiet --no-stdout --use validate-links=repository:false'],
    isInput: (path) => path.endsWith('.md'),
  },
  'clang-format': {
    check: ['clang-format --dry-run --Werror'],
    fix: ['clang-format -i'],
    isInput: (path) => /\.[ch]$/.test(path),
  },
  layers: { check: ['node tools/ci/check-layers.mjs'] },
  shellcheck: {
    check: ['shellcheck'],
    isInput: (path) => path.endsWith('.sh') || /^#!.*\b(ba)?sh\b/.test(readFileSync(path, 'utf8')),
  },
};

const action = process.argv.includes('--fix') ? 'fix' : 'check';
const script = action === 'fix' ? 'format' : 'check';
const names = Object.keys(linters).filter((name) => linters[name]?.[action]);
const requested = process.argv.slice(2).filter((argument) => argument !== '--fix');
const unknown = requested.find((name) => !names.includes(name));
if (unknown) exitWithError(script, `${unknown}: expected one of ${names.join(', ')}`);
if (!existsSync('node_modules')) exitWithError(script, 'the npm packages are missing; run: npm ci');

const failed = (requested.length > 0 ? requested : names).filter((name) => !runLinter(name));
if (failed.length > 0) exitWithError(script, `FAILED: ${failed.join(', ')}`);

/**
 * Runs a linter's commands until one fails, and returns whether all succeeded.
 * @param {string} name
 */
function runLinter(name) {
  const { [action]: commands = [], isInput } = linters[name] ?? {};
  const files = isInput ? listProjectFiles().filter(isInput) : [];
  return commands.every((command) => {
    const [program = '', ...options] = command.split(' ');
    if (isOnPath(program) || existsSync(program)) return run([program, ...options, ...files]);
    log(`${script}: skipped ${name}, which is not installed; as root, run: npm run provision`);
    return process.env.DSH_TEST_MODE !== 'ci';
  });
}

/** Lists the files that git does not ignore, whether or not they are committed. */
function listProjectFiles() {
  const listing =
    readOutput(['git', 'ls-files', '-z', '--cached', '--others', '--exclude-standard']) ??
    exitWithError(script, 'git cannot list the files; run this in a clone of the repository');
  return listing.split('\0').filter(existsSync);
}
