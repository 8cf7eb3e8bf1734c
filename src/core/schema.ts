/** Building blocks for valibot schemas, and validation that reports failure in one line. */
import * as v from 'valibot';
import { orUndefined, type Result } from './result.ts';
import { cleanText } from './text/clean-text.ts';

/** The output type of a schema, read-only at every level. */
export type Infer<Schema extends v.GenericSchema> = DeepReadonly<v.InferOutput<Schema>>;

type DeepReadonly<Value> = Value extends object
  ? { readonly [Key in keyof Value]: DeepReadonly<Value[Key]> }
  : Value;

/** A finite number, zero or more. `v.number()` alone accepts Infinity, which JSON spells `1e999`. */
export const nonNegative = v.pipe(v.number(), v.finite(), v.minValue(0));

/** An integer, zero or more, that a double represents exactly. */
export const unsigned = v.pipe(v.number(), v.safeInteger(), v.minValue(0));

/** Returns the schema of an optional field, with its description for the API reference. */
export function exactOptionalField<Schema extends v.GenericSchema>(
  schema: Schema,
  description: string,
) {
  return v.exactOptional(v.pipe(schema, v.description(description)));
}

const REASON_CHARACTERS_MAX = 200;

/** Validates untrusted data. The reason for a failure names the first invalid field. */
export function validate<Schema extends v.GenericSchema>(
  schema: Schema,
  input: unknown,
): Result<v.InferOutput<Schema>> {
  const result = v.safeParse(schema, input, { abortEarly: true });
  if (result.success) return { ok: true, value: result.output };
  return { ok: false, reason: describeIssue(result.issues[0]) };
}

/** Formats an issue as `FIELD: MESSAGE`. Messages quote the input, so the line is sanitized. */
function describeIssue(issue: v.GenericIssue): string {
  const field = v.getDotPath(issue);
  const message = issue.input === undefined ? 'missing' : issue.message;
  return cleanText(field === null ? message : `${field}: ${message}`, REASON_CHARACTERS_MAX);
}

/** Parses JSON. Returns undefined if the text is malformed. */
export function parseJson(text: string): unknown {
  return orUndefined<unknown>(() => JSON.parse(text));
}
