/**
 * Reads and generates the key file that a cluster's daemons share. Each line is `ID SECRET`: a
 * number from 1 to 255, and 64 hexadecimal digits. `#` begins a comment.
 *
 * The first key signs outgoing packets; incoming packets may use any key in the file. This allows
 * key rotation without downtime: add the new key in second position on all nodes, then move it to
 * first position, then remove the old key. Send SIGHUP to the daemons after each step.
 */
import { randomBytes, randomInt } from 'node:crypto';
import { closeSync, fstatSync, openSync, readFileSync, unlinkSync, writeSync } from 'node:fs';
import { describeReason, hasCode } from '../../os/system-error.ts';

/** The key file that dshd uses without `--key`. */
export const DEFAULT_KEY_FILE = '/etc/dsh/key';
const KEYS_MAX = 2;
const KEY_ID_MAX = 255;
const SECRET_BYTES = 32;
const FILE_BYTES_MAX = 4096;

/** A cluster key: an ID from 1 to 255, and a 256-bit secret. */
export interface Key {
  readonly id: number;
  readonly secret: Uint8Array;
}

/**
 * Reads a key file. If `path` is undefined, reads the default file. A missing default file is not
 * an error, and yields no keys.
 *
 * @throws If the file is unreadable, malformed or accessible to other users.
 */
export function readKeys(path: string | undefined): readonly Key[] {
  const file = path ?? DEFAULT_KEY_FILE;
  let descriptor: number;
  try {
    descriptor = openSync(file, 'r');
  } catch (error) {
    if (hasCode(error, 'ENOENT') && path === undefined) return [];
    const fix = 'choose another with --key, or use none: --auth none';
    throw new Error(`cannot read key file ${file}: ${describeReason(error)}: ${fix}`, {
      cause: error,
    });
  }

  try {
    checkFile(file, descriptor);
    return parseKeys(file, readFileSync(descriptor, 'utf8'));
  } finally {
    closeSync(descriptor);
  }
}

/**
 * Throws if the key file is too long, or has an unsafe mode or owner. It checks the open
 * descriptor, so that the file cannot be replaced between check and use.
 */
function checkFile(file: string, descriptor: number): void {
  const { mode, uid, size } = fstatSync(descriptor);
  const permissions = mode & 0o777;
  if ((permissions & 0o077) !== 0) {
    const octal = permissions.toString(8).padStart(4, '0');
    throw new Error(`key file ${file}: other users have access (mode ${octal}): chmod 600 ${file}`);
  }
  if (uid !== 0 && uid !== process.getuid!()) {
    const fix = `chown ${process.getuid!()} ${file}`;
    throw new Error(`key file ${file}: it belongs to user ${uid}, who could change it: ${fix}`);
  }
  if (size > FILE_BYTES_MAX) {
    throw new Error(`key file ${file}: longer than ${FILE_BYTES_MAX} bytes`);
  }
}

function parseKeys(file: string, text: string): readonly Key[] {
  const keys: Key[] = [];
  for (const [index, content] of text.split('\n').entries()) {
    const line = content.replace(/#.*/, '').trim();
    if (line === '') continue;

    const location = `key file ${file}, line ${index + 1}`;
    const key = parseKey(line);
    // The line contains a secret, so the message does not repeat it.
    if (!key) throw new Error(`${location}: expected ID SECRET, as printed by dshd keygen`);
    if (keys.some(({ id }) => id === key.id)) {
      throw new Error(`${location}: key ${key.id} appears twice`);
    }
    if (keys.length === KEYS_MAX) throw new Error(`${location}: more than ${KEYS_MAX} keys`);
    keys.push(key);
  }

  if (keys.length === 0) {
    throw new Error(`key file ${file}: contains no key; generate one with dshd keygen`);
  }
  return keys;
}

function parseKey(line: string): Key | undefined {
  const match = /^(\d{1,3})\s+([0-9a-fA-F]+)$/.exec(line);
  if (!match) return undefined;
  const id = Number(match[1]);
  const digits = match[2]!;
  if (id < 1 || id > KEY_ID_MAX || digits.length !== 2 * SECRET_BYTES) return undefined;
  return { id, secret: Buffer.from(digits, 'hex') };
}

/**
 * Implements `dshd keygen [FILE]`: generates a key and writes it to a new file with mode 0600.
 *
 * @returns The text to print: the key if `file` is undefined, and otherwise nothing.
 * @throws If the file exists or cannot be written.
 */
export function generateKey(file: string | undefined): string {
  const line = `${randomInt(1, KEY_ID_MAX + 1)} ${randomBytes(SECRET_BYTES).toString('hex')}\n`;
  if (file === undefined) return line;
  try {
    writeNewFile(file, line);
  } catch (error) {
    const fix = hasCode(error, 'EEXIST') ? `: to add a second key, dshd keygen >> ${file}` : '';
    const problem = `cannot create key file ${file}: ${describeReason(error)}`;
    throw new Error(`${problem}${fix}`, { cause: error });
  }
  return '';
}

/**
 * Creates a file with mode 0600. If the write fails, as on a full disk, this removes the partial
 * file, which would otherwise block the next attempt.
 */
function writeNewFile(file: string, text: string): void {
  const descriptor = openSync(file, 'wx', 0o600);
  try {
    writeSync(descriptor, text);
  } catch (error) {
    unlinkSync(file);
    throw error;
  } finally {
    closeSync(descriptor);
  }
}
