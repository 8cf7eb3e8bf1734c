/** Runs a series of scripts in one shell on a node, so that each takes a single round trip. */
import type { Readable } from 'node:stream';
import { quoteForShell } from '../../core/text/shell-command.ts';
import { startProcess } from '../../os/processes/child-process.ts';
import { randomName } from '../../os/random-name.ts';
import { readTail } from '../../os/streams/tail.ts';
import { readListingLimitBytes } from '../../project/copy/size-limit.ts';
import { FILTER_SCRIPT, type FilteredLogin } from '../../ssh/filtered-login.ts';

/**
 * A remote shell, which exits when it is disposed of. Variables, locks and the working directory
 * last from one script to the next.
 */
export interface ShellSession extends Disposable {
  /**
   * Runs a script, and returns the fields that it prints, each of which must end with NUL. The
   * script is sent at once, even if earlier ones have not finished.
   *
   * @throws A `NodeError` with the last line of stderr, if the shell exits, or prints too much.
   */
  run(script: string): Promise<string[]>;
  /**
   * Runs a script like `run`, but returns one character for each byte, instead of decoding UTF-8.
   */
  runBinary(script: string): Promise<string[]>;
  /** Returns the number of scripts that have finished. */
  countResponses(): number;
  /** Returns whether the shell has used so little of the limit on its output that it is as good as new. */
  isReusable(): boolean;
}

/** A failure on the node or on the way to it, which another node may not have. */
export class NodeError extends Error {}

/** The error for a node's output that would take too much memory. */
export class ListingSizeError extends NodeError {
  /** Creates the error. `field` is the one at which the limit was reached, and so likely one of the many. */
  constructor(field = '') {
    const name = /^(?:\t?\.\/|\w+ \?\? )([^\0]{1,200}?)\/(?!\/)/.exec(field)?.[1];
    const example = name === undefined ? '' : `, such as those in ${name}`;
    super(
      `the workspace has too many files to list${example}; leave them out with dshctl uninclude PATH, after which a command can remove them, or raise DSH_SNAPSHOT_LIMIT`,
    );
  }
}

/**
 * The most paths to pass to one command. This many of the maximum length still fit into a command
 * line.
 */
const OPERANDS_MAX = 250;

/** The approximate memory use of a parsed field, besides its characters. */
const FIELD_OVERHEAD_BYTES = 96;
/**
 * The maximum length of a field, which is far more than any name has. Processing a name takes time
 * and memory for each of its parts.
 */
const FIELD_CHARACTERS_MAX = 1 << 20;

const REUSABLE_BYTES_MAX = 1 << 20;

/** Starts the shell, without waiting for the node. */
export async function startShellSession({ host, env }: FilteredLogin): Promise<ShellSession> {
  const limitBytes = readListingLimitBytes();
  const argv = ['sh', '-c', FILTER_SCRIPT, 'sh', host.name, 'exec sh'];
  const child = await startProcess(argv, { env, cwd: '/' });
  const errors = readTail(child.stderr!);
  const marker = randomName(16);
  const responses = splitResponses(child.stdout!, marker, limitBytes);
  const received = { count: 0, sizeBytes: 0 };

  async function runBinary(script: string): Promise<string[]> {
    // The shell runs nothing before it has read the closing brace, so a truncated script is harmless.
    child.stdin!.write(`{ ${script}\nprintf '${marker}\\0'; } </dev/null\n`);
    const { done, value } = await responses.next();
    if (!done) {
      received.count += 1;
      received.sizeBytes += measureFields(value);
      return value;
    }
    const reason = (await errors).trim().split('\n').at(-1)!;
    throw new NodeError(reason.replace(/^dsh: /, '') || 'the connection was lost');
  }

  return {
    run: (script) => runBinary(script).then((fields) => fields.map(decodeField)),
    runBinary,
    countResponses: () => received.count,
    isReusable: () => received.sizeBytes < REUSABLE_BYTES_MAX,
    [Symbol.dispose]: () => void child.stdin!.end(),
  };
}

/** Yields the fields before each marker. Throws once all fields together would take too much memory. */
async function* splitResponses(
  output: Readable,
  marker: string,
  limitBytes: number,
): AsyncGenerator<string[], void> {
  let fields: string[] = [];
  let partial = '';
  let totalBytes = 0;
  for await (const chunk of output.setEncoding('latin1') as AsyncIterable<string>) {
    const parts = chunk.split('\0');
    totalBytes += measureFields(parts);
    if (totalBytes > limitBytes || partial.length > FIELD_CHARACTERS_MAX) {
      throw new ListingSizeError(decodeField(fields.at(-1) ?? ''));
    }
    parts[0] = partial + parts[0];
    partial = parts.pop()!;
    for (const field of parts) {
      if (!field.endsWith(marker)) {
        fields.push(field);
        continue;
      }
      yield fields;
      fields = [];
    }
  }
}

/** Returns roughly how much memory some fields take, in bytes. */
export function measureFields(fields: readonly string[]): number {
  return fields.reduce((sum, { length }) => sum + length + FIELD_OVERHEAD_BYTES, 0);
}

/** Decodes a field of `runBinary`. */
export function decodeField(field: string): string {
  return /[\x80-\xff]/.test(field) ? Buffer.from(field, 'latin1').toString() : field;
}

/** Returns a line of a script. */
export function formatCommand(...argv: readonly string[]): string {
  return argv.map(quoteForShell).join(' ');
}

/**
 * Returns the lines that run a command on any number of files, like xargs.
 *
 * @param names Relative paths, which get the prefix `./`.
 */
export function formatBatches(command: string, names: readonly string[], suffix = ''): string[] {
  const lines: string[] = [];
  for (let start = 0; start < names.length; start += OPERANDS_MAX) {
    const paths = names.slice(start, start + OPERANDS_MAX).map((name) => `./${name}`);
    lines.push(`${command} ${paths.map(quoteForShell).join(' ')} ${suffix}`);
  }
  return lines;
}
