/**
 * The tag-length-value encoding of the payloads of START and REQUEST frames. Each field is:
 *
 *     tag     2 bytes, big endian
 *     length  4 bytes
 *     value
 *
 * A `FieldTable` declares the fields of a payload. The TypeScript types and the codecs of both
 * languages derive from it. Decoders skip unknown tags and invalid numbers. If a field that
 * is not repeated occurs twice, the last value counts.
 */
import type { Result } from '../result.ts';
import { readU16, readU32 } from './bytes.ts';

/** The fields of a payload, by name, in the order in which they are encoded. */
export type FieldTable = Readonly<Record<string, FieldSpec>>;

/** The declaration of a field. */
export interface FieldSpec {
  readonly tag: number;
  readonly type: keyof ValuesByType | RecordLayout;
  readonly isRepeated?: true;
  /** The largest valid number. It also selects the C type: `int`, `uint32_t` or `uint64_t`. */
  readonly max?: number;
  /** The value of an absent field. Without a default, that is undefined. */
  readonly default?: number | string;
}

interface ValuesByType {
  /** An unsigned integer of 8 bytes. */
  number: number;
  /** The number 1 if true, and absent if false. */
  flag: boolean;
  /** A C string without its NUL, decoded as UTF-8. */
  text: string;
  /** A C string that stays undecoded, because file names and arguments need not be UTF-8. */
  string: Uint8Array;
  bytes: Uint8Array;
}

/** A sequence of unsigned big-endian integers. C gets a struct, and TypeScript the encoded bytes. */
export interface RecordLayout {
  readonly name: string;
  /** The size of each integer in bytes, in wire order. */
  readonly members: Readonly<Record<string, 1 | 2 | 4 | 8>>;
}

/** A decoded field list. */
export type FieldValues<Table extends FieldTable> = {
  readonly [Name in keyof Table]: Table[Name] extends { isRepeated: true }
    ? readonly Value<Table[Name]>[]
    : Table[Name] extends { type: 'flag' } | { default: number | string }
      ? Value<Table[Name]>
      : Value<Table[Name]> | undefined;
};

/** The fields to encode. Any may be omitted, and text may stand in for bytes. */
export type FieldInputs<Table extends FieldTable> = {
  readonly [Name in keyof Table]?:
    | (Table[Name] extends { isRepeated: true }
        ? readonly Input<Table[Name]>[]
        : Input<Table[Name]>)
    | undefined;
};

type Value<Spec extends FieldSpec> = Spec['type'] extends keyof ValuesByType
  ? ValuesByType[Spec['type']]
  : Uint8Array;
type Input<Spec extends FieldSpec> = Value<Spec> | (Spec['type'] extends 'string' ? string : never);
type AnyValue = ValuesByType[keyof ValuesByType];

/** The size of a field's tag and length. */
export const FIELD_HEADER_BYTES = 6;
/** The size of a number or a flag. */
export const FIELD_NUMBER_BYTES = 8;
const FIELDS_MAX = 2_000_000;

const utf8Encoder = new TextEncoder();
const utf8Decoder = new TextDecoder();

/** Encodes the given fields of a table. */
export function encodeFields<Table extends FieldTable>(
  table: Table,
  inputs: FieldInputs<Table>,
): Uint8Array {
  const fields = listFields(table, inputs);
  const totalBytes = fields.reduce((sum, { length }) => sum + FIELD_HEADER_BYTES + length, 0);
  const list = new Uint8Array(totalBytes);
  const view = new DataView(list.buffer);
  let at = 0;
  for (const { tag, value, length } of fields) {
    view.setUint16(at, tag);
    view.setUint32(at + 2, length);
    if (typeof value === 'object') list.set(value, at + FIELD_HEADER_BYTES);
    else view.setBigUint64(at + FIELD_HEADER_BYTES, BigInt(value));
    at += FIELD_HEADER_BYTES + length;
  }
  return list;
}

interface Field {
  readonly tag: number;
  readonly value: Exclude<AnyValue, string>;
  /** The size of the encoded value in bytes. */
  readonly length: number;
}

/** Returns one field for each value that is present, in the order of the table. */
function listFields<Table extends FieldTable>(table: Table, inputs: FieldInputs<Table>): Field[] {
  const fields: Field[] = [];
  for (const name in table) {
    const input = inputs[name] as AnyValue | AnyValue[] | undefined;
    if (input === undefined || input === false) continue;
    for (const each of Array.isArray(input) ? input : [input]) {
      const value = typeof each === 'string' ? utf8Encoder.encode(each) : each;
      const length = typeof value === 'object' ? value.byteLength : FIELD_NUMBER_BYTES;
      fields.push({ tag: table[name]!.tag, value, length });
    }
  }
  return fields;
}

/**
 * Returns the decoder for a table. It does not copy bytes, and skips numbers above 2^53 - 1. It fails
 * if a field is truncated or there are too many fields.
 */
export function createFieldDecoder<Table extends FieldTable>(
  table: Table,
): (bytes: Uint8Array) => Result<FieldValues<Table>> {
  const specs = Object.entries(table).map(([name, spec]) => ({ name, ...spec }));
  const specsByTag = new Map(specs.map((spec) => [spec.tag, spec]));
  const repeated = specs.filter((spec) => spec.isRepeated);
  const defaults = Object.fromEntries(
    specs.map((spec) => [spec.name, spec.type === 'flag' ? false : spec.default]),
  );
  return (bytes) => {
    // Callers add properties, which is slow in V8 for the result of a spread.
    const values: Record<string, unknown> = Object.assign({}, defaults);
    for (const { name } of repeated) values[name] = [];

    let at = 0;
    for (let count = 0; at < bytes.byteLength; count += 1) {
      if (count === FIELDS_MAX) return { ok: false, reason: `more than ${FIELDS_MAX} fields` };
      const spec = specsByTag.get(readU16(bytes, at));
      const start = at + FIELD_HEADER_BYTES;
      at = start + readU32(bytes, at + 2);
      if (at > bytes.byteLength) {
        return { ok: false, reason: 'a field runs past the end of its frame' };
      }
      if (!spec) continue;
      const value = decodeValue(spec, bytes.subarray(start, at));
      if (value === undefined) continue;
      if (spec.isRepeated) (values[spec.name] as AnyValue[]).push(value);
      else values[spec.name] = value;
    }
    return { ok: true, value: values as FieldValues<Table> };
  };
}

function decodeValue(
  { type, max = Number.MAX_SAFE_INTEGER }: FieldSpec,
  bytes: Uint8Array,
): AnyValue | undefined {
  if (type === 'text') return utf8Decoder.decode(bytes);
  if (type !== 'number' && type !== 'flag') return bytes;
  const number = readU32(bytes, 0) * 2 ** 32 + readU32(bytes, 4);
  if (bytes.byteLength !== FIELD_NUMBER_BYTES || number > max) return undefined;
  return type === 'flag' ? number === 1 : number;
}
