/** Helpers for the scripts that must work before `npm install`. The others use execa. */
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';

export const projectDirectory = fileURLToPath(new URL('../..', import.meta.url)).replace(/\/$/, '');

/**
 * Runs a command in the project's directory, connected to this terminal; returns whether it succeeded.
 * @param {readonly string[]} words
 * @param {import('node:child_process').SpawnSyncOptions} options
 */
export function run(words, options = {}) {
  const [program = '', ...rest] = words;
  const { status, error } = spawnSync(program, rest, {
    cwd: projectDirectory,
    stdio: 'inherit',
    ...options,
  });
  if (error) say(`cannot run ${program}: ${error.message}`);
  return status === 0;
}

/**
 * Returns a command's output; `undefined` if it fails.
 * @param {readonly string[]} words
 */
export function read(words) {
  const [program = '', ...rest] = words;
  const { status, stdout } = spawnSync(program, rest, {
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  return status === 0 ? stdout : undefined;
}

/** @param {string} line */
export function say(line) {
  process.stderr.write(`${line}\n`);
}

/**
 * Prints `SCRIPT: REASON` and exits with status 1.
 * @param {string} script
 * @param {unknown} reason a message or an Error
 * @returns {never}
 */
export function exitWith(script, reason) {
  say(`${script}: ${reason instanceof Error ? reason.message : String(reason)}`);
  process.exit(1);
}
