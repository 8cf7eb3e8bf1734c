/**
 * Reads and writes the records of user data, on the caller and on nodes. A record is a JSON object
 * whose member `format` numbers its layout.
 *
 * Only a missing file means that there is no record. One that is unreadable, damaged or newer is
 * never overwritten, because it may be all that tells a result from a stale copy. A record in an
 * earlier format is converted in memory, and its next update replaces the file atomically, so an
 * interrupted migration loses nothing.
 *
 * Caches do not belong here, because they are rebuilt silently (`readCache`).
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import * as v from 'valibot';
import type { Result } from '../core/result.ts';
import { parseJson, unsigned, validate } from '../core/schema.ts';
import { describeReason, hasCode } from '../os/system-error.ts';
import { replaceFile, updateFile } from '../os/write-files.ts';

/** The definition of one kind of record. */
export interface FormatDefinition<Value> {
  /** The format that this version writes. A change of `schema` needs a new one. */
  readonly format: number;
  readonly schema: v.GenericSchema<unknown, Value>;
  /**
   * For each earlier format, the schema that converts it to the current one. Format 0 stands for
   * the records of dsh 0.2.0, which have no number. Never remove an entry.
   */
  readonly migrations: Readonly<Record<number, v.GenericSchema<unknown, Value>>>;
  /** The file's permissions. By default, only the user can read it. */
  readonly mode?: number;
  /** Returns how to continue without a record that cannot be restored, as an imperative clause. */
  advise(path: string): string;
}

/** The access to one kind of record. Each function throws a one-line error that names the file. */
export interface RecordFormat<Value> extends FormatDefinition<Value> {
  /** Returns the record in a file, or undefined if the file does not exist. */
  read(path: string): Value | undefined;
  /** Does what `read` does without blocking, for the agent. */
  readAsync(path: string): Promise<Value | undefined>;
  /** Returns the record in a file that another record refers to, and that must therefore exist. */
  readRequired(path: string): Value;
  /** Returns the record in the text of a file on another host. Does not throw. */
  parse(text: string): Result<Value>;
  /** Creates or replaces a record, atomically and durably. Its directory must exist. */
  write(path: string, value: Value): void;
  /** Does what `write` does without blocking, for the agent. */
  writeAsync(path: string, value: Value): Promise<void>;
}

const PRIVATE_MODE = 0o600;
const headerSchema = v.object({ format: v.optional(unsigned, 0) });

/** Defines a kind of record. Add it to `test/fixtures/releases/formats.ts`. */
export function defineRecordFormat<Value extends object>(
  definition: FormatDefinition<Value>,
): RecordFormat<Value> {
  const { format, mode = PRIVATE_MODE } = definition;
  const serialize = (value: Value): string => `${JSON.stringify({ format, ...value })}\n`;

  function read(path: string): Value | undefined {
    const text = readIfPresent(definition, path);
    return text === undefined ? undefined : decode(definition, path, text);
  }

  async function readAsync(path: string): Promise<Value | undefined> {
    const text = await readTextAsync(definition, path);
    return text === undefined ? undefined : decode(definition, path, text);
  }

  return {
    ...definition,
    read,
    readAsync,
    readRequired: (path) => read(path) ?? refuse(definition, path, `${path} is missing`),
    parse: (text) => convert(definition, parseJson(text)),
    write(path, value) {
      read(path);
      updateFile(path, serialize(value), mode);
    },
    async writeAsync(path, value) {
      const text = serialize(value);
      const previous = await readTextAsync(definition, path);
      if (previous === text) return;
      if (previous !== undefined) decode(definition, path, previous);
      await replaceFile(path, text, { mode, flush: true });
    },
  };
}

function readIfPresent(definition: FormatDefinition<unknown>, path: string): string | undefined {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    return handleReadError(definition, path, error);
  }
}

function readTextAsync(
  definition: FormatDefinition<unknown>,
  path: string,
): Promise<string | undefined> {
  return readFile(path, 'utf8').catch((error: unknown) => handleReadError(definition, path, error));
}

function handleReadError(
  { advise }: FormatDefinition<unknown>,
  path: string,
  cause: unknown,
): undefined {
  if (hasCode(cause, 'ENOENT')) return undefined;
  const message = `cannot read ${path}: ${describeReason(cause)}; fix that, or ${advise(path)}`;
  throw new Error(message, { cause });
}

function decode<Value>(definition: FormatDefinition<Value>, path: string, text: string): Value {
  const stored = parseJson(text);
  const result = convert(definition, stored);
  if (result.ok) return result.value;
  if (v.is(headerSchema, stored) && (stored.format ?? 0) > definition.format) {
    throw new Error(
      `${path} was written by a newer dsh than this one, ${DSH_VERSION}; upgrade dsh`,
    );
  }
  return refuse(definition, path, `${path} is damaged or in an unknown format (${result.reason})`);
}

/** Validates a record in any known format, and converts it to the current one. */
function convert<Value>(
  { format, schema, migrations }: FormatDefinition<Value>,
  stored: unknown,
): Result<Value> {
  if (stored === undefined) return { ok: false, reason: 'invalid JSON' };
  const header = validate(headerSchema, stored);
  if (!header.ok) return header;
  const { format: storedFormat } = header.value;
  const storedSchema = storedFormat === format ? schema : migrations[storedFormat];
  if (!storedSchema) return { ok: false, reason: `format ${storedFormat}` };
  return validate(storedSchema, stored);
}

function refuse({ advise }: FormatDefinition<unknown>, path: string, problem: string): never {
  throw new Error(`${problem}; restore it from a backup, or ${advise(path)}`);
}
