/**
 * Process helpers for the scripts that must work before `npm install`. All other scripts use execa.
 */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

/** The absolute path of the repository root, without a trailing slash. */
export const projectDirectory = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '');

/**
 * Runs a command in the project directory with inherited stdio, and returns whether it succeeded.
 * @param {readonly string[]} argv
 * @param {import('node:child_process').SpawnSyncOptions} options
 */
export function run(argv, options = {}) {
  return runForStatus(argv, options) === 0;
}

/**
 * Runs a command as `run` does, and returns the exit status, which is null if the command was
 * killed or did not start.
 * @param {readonly string[]} argv
 * @param {import('node:child_process').SpawnSyncOptions} options
 */
export function runForStatus(argv, options = {}) {
  const [program = '', ...args] = argv;
  const { status, error } = spawnSync(program, args, {
    cwd: projectDirectory,
    stdio: 'inherit',
    ...options,
  });
  if (error) log(`cannot run ${program}: ${error.message}`);
  return status;
}

/**
 * Runs a command and returns its standard output, or `undefined` if it fails.
 * @param {readonly string[]} argv
 */
export function readOutput(argv) {
  const [program = '', ...args] = argv;
  const { status, stdout } = spawnSync(program, args, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return status === 0 ? stdout : undefined;
}

/**
 * Prints a line to stderr.
 * @param {string} line
 */
export function log(line) {
  process.stderr.write(`${line}\n`);
}

/**
 * Prints `SCRIPT: REASON` and exits with status 1.
 * @param {string} script
 * @param {unknown} reason A message or an Error.
 * @returns {never}
 */
export function exitWithError(script, reason) {
  log(`${script}: ${reason instanceof Error ? reason.message : String(reason)}`);
  process.exit(1);
}
