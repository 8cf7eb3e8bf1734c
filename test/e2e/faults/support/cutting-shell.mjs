/**
 * A remote shell that loses its connection at a given point in a command's life:
 *
 *     node cutting-shell.mjs POINT FLAG SHELL… HOST COMMAND
 *
 * runs SHELL, passes on what both sides say, and at POINT kills it and ends as ssh does. It does so
 * while the file FLAG exists, which it removes: the connections after that are left alone. Where the
 * command is to have run, it waits for what that writes: the file `log` beside FLAG.
 */
import assert from 'node:assert';
import { spawn } from 'node:child_process';
import { existsSync, rmSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';

/**
 * The frame that is never passed on: who sends it, and its number in core/wire/frame.ts.
 * @type {Record<string, { from: string, type: number, hasRun?: boolean, isOfSearch?: boolean }>}
 */
const points = {
  'before START': { from: 'agent', type: 3 },
  'before STARTED': { from: 'runner', type: 6, hasRun: true },
  'before the end': { from: 'runner', type: 8 },
  'before the end of a search': { from: 'runner', type: 8, isOfSearch: true },
};
/** The last field of a START that runs no program: tag, length and value (core/wire/command.ts). */
const SEARCH = Buffer.from('001a000000080000000000000001', 'hex');
/** Numbers of jobs by which the agent asks about directories. */
const searches = new Set();
const PREAMBLE = '\0dsh-runner-1\n';
const HEADER_BYTES = 9;
const LOOK_AGAIN_MS = 10;

const [pointName = '', flag = '', program = '', ...words] = process.argv.slice(2);
const point = points[pointName] ?? assert.fail(`unknown point: ${pointName}`);
const isCutting = existsSync(flag);
const shell = spawn(program, words, { stdio: ['pipe', 'pipe', 'inherit'] });
shell.on('exit', (status, signal) => process.exit(signal ? 255 : status));
shell.stdin.on('error', () => {});
process.stdout.on('error', () => {});
relay('agent', process.stdin, shell.stdin, '');
relay('runner', shell.stdout, process.stdout, PREAMBLE);

/**
 * Passes on bytes up to the end of `start`, and after that whole frames.
 * @param {string} from
 * @param {NodeJS.ReadableStream} input
 * @param {NodeJS.WritableStream} output
 * @param {string} start
 */
function relay(from, input, output, start) {
  let held = Buffer.alloc(0);
  let hasStarted = start === '';
  input.on('data', (piece) => {
    held = Buffer.concat([held, piece]);
    const at = hasStarted ? 0 : held.indexOf(start) + start.length;
    if (at < start.length && !hasStarted) return;
    if (!hasStarted) pass(at);
    hasStarted = true;
    while (held.length >= HEADER_BYTES && held.length >= HEADER_BYTES + held.readUInt32BE(0)) {
      const end = HEADER_BYTES + held.readUInt32BE(0);
      if (from === 'agent' && SEARCH.equals(held.subarray(end - SEARCH.length, end)))
        searches.add(held.readUInt32BE(4));
      if (isCutting && from === point.from && isPoint(held)) {
        cut();
        return;
      }
      pass(end);
    }
  });
  input.on('end', () => output.end());

  /** @param {number} bytes */
  function pass(bytes) {
    output.write(held.subarray(0, bytes));
    held = held.subarray(bytes);
  }
}

/** @param {Buffer} frame */
function isPoint(frame) {
  const isOfSearch = searches.has(frame.readUInt32BE(4));
  return frame[8] === point.type && isOfSearch === (point.isOfSearch ?? false);
}

function cut() {
  // The end of the connection kills the command, which may not have come so far.
  const log = statSync(join(dirname(flag), 'log'), { throwIfNoEntry: false });
  // The shell makes the file before it writes.
  if (point.hasRun && !log?.size) {
    setTimeout(cut, LOOK_AGAIN_MS);
    return;
  }
  rmSync(flag, { force: true });
  shell.kill('SIGKILL');
  process.exit(255);
}
