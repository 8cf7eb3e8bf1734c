/** The requests of the control protocol (`control.ts`), which any local user can send. */
import * as v from 'valibot';
import { type Infer, parseJson, unsigned, validate } from '../schema.ts';
import { cleanText } from '../text/clean-text.ts';
import {
  cpusSchema,
  LABEL_COMMAND_MAX,
  LABEL_OUTCOME_MAX,
  LABEL_USER_MAX,
  type Wishes,
  wishesSchema,
} from './constraints.ts';

export type DecodedRequest =
  | { readonly ok: true; readonly request: ControlRequest }
  | { readonly ok: false; readonly reason: string; readonly id?: number };

/** Decodes one line. A failure has the request's `id`, if that is valid, so that it can be answered. */
export function decodeControlRequest(line: string): DecodedRequest {
  const value = parseJson(line);
  if (value === undefined) return { ok: false, reason: 'not a line of JSON' };
  const result = validate(requestSchema, value);
  if (result.ok) return { ok: true, request: result.value };
  const reason = `malformed request: ${result.reason}`;
  return v.is(withId, value) ? { ok: false, reason, id: value.id } : { ok: false, reason };
}

export type ControlRequest =
  | Infer<typeof requestSchema>
  /** Internal: dshd makes this request for its port 8282, and the socket does not accept it. */
  | { readonly op: 'best'; readonly id: number; readonly wishes: Wishes };

/**
 * Who started a job and what it runs, for display. The client's claim is not verified, so no
 * decision may depend on it.
 */
export type JobLabel = Infer<typeof labelSchema>;

const id = unsigned;
const job = unsigned;
const withId = v.object({ id });

/** Linux process IDs go up to 2^22. */
const pid = ignoreIfInvalid(v.pipe(unsigned, v.minValue(1), v.maxValue(2 ** 22)));

const labelSchema = v.object({
  user: v.fallback(displayText(LABEL_USER_MAX), ''),
  /** The command line, or the part that its user wants to show; may be empty. */
  command: v.fallback(displayText(LABEL_COMMAND_MAX), ''),
  /** The job's `dsh` on the daemon's node, which may have become the command. */
  callerPid: pid,
  /** The ID of a detached job, such as `d3`. */
  detached: ignoreIfInvalid(displayText(LABEL_USER_MAX)),
});

/** `v.object` takes an array for an object without fields. */
const label = ignoreIfInvalid(
  v.pipe(
    v.unknown(),
    v.check((input) => !Array.isArray(input)),
    labelSchema,
  ),
);

/** The options are tried in order, so the requests that every job makes come first. */
const requestSchema = v.variant('op', [
  v.object({
    op: v.literal('place'),
    id,
    wishes: v.pipe(wishesSchema, v.transform(dropInapplicableFlags)),
    label,
  }),
  /** `outcome` is as in `JobReport`. `pid` is given if the start was not reported. */
  v.object({
    op: v.literal('ended'),
    job,
    outcome: ignoreIfInvalid(v.pipe(displayText(LABEL_OUTCOME_MAX), v.nonEmpty())),
    pid,
  }),
  /** `pid` is the command's process ID on its node. */
  v.object({ op: v.literal('started'), job, pid }),
  /** The job did not start because its node is unreachable. The client avoids that node for a while. */
  v.object({ op: v.literal('unreachable'), job }),
  /** Registers a job that started before the daemon did. The response is `placed`, with a new job ID. */
  v.object({
    op: v.literal('resume'),
    id,
    node: v.string(),
    cpus: cpusSchema,
    memoryBytes: unsigned,
    isHeld: v.exactOptional(v.literal(true)),
    runMs: unsigned,
    pid,
    label,
  }),
  /** How the node of a job was chosen; only for recent jobs that this daemon placed. */
  v.object({ op: v.literal('explain'), id, job }),
  v.object({ op: v.literal('nodes'), id }),
  v.object({ op: v.literal('jobs'), id }),
  v.object({ op: v.literal('counters'), id }),
  v.object({ op: v.literal('about'), id }),
  v.object({ op: v.literal('drain'), id }),
  v.object({ op: v.literal('undrain'), id }),
]);

/** Makes a field optional and discards an invalid value. A job must not fail over what is only displayed. */
function ignoreIfInvalid<Schema extends v.GenericSchema>(schema: Schema) {
  return v.fallback(v.optional(schema), () => undefined);
}

/** A string that is truncated and stripped of control characters. */
function displayText(charactersMax: number) {
  return v.pipe(
    v.string(),
    v.transform((text) => cleanText(text, charactersMax)),
  );
}

/** Only a single GPU can be shared. */
function dropInapplicableFlags(wishes: v.InferOutput<typeof wishesSchema>): Wishes {
  if (wishes.wait?.gpus !== 1) delete wishes.wait?.isPart;
  return wishes;
}
