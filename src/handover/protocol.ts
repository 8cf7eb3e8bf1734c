/**
 * The version of the protocol between a handover's two ends, which `node/serve.ts` specifies.
 *
 * Each end's first line is a greeting. The caller sends its first request without waiting for the
 * node's, so the check costs no round trip, and a node with another version performs no request.
 */
import * as v from 'valibot';
import { type Infer, parseJson, unsigned } from '../core/schema.ts';

/** The protocol's version. Increment it with any change of a request or response. */
export const HANDOVER_VERSION = 4;

/** The first line of either end. Its form never changes. */
export const greeting = { protocol: HANDOVER_VERSION, dsh: DSH_VERSION };

const greetingSchema = v.object({
  protocol: unsigned,
  dsh: v.pipe(v.string(), v.regex(/^[\w.+-]{1,32}$/)),
});

/** Returns the greeting in a line, or undefined if it is none. */
export function parseGreeting(line: string): typeof greeting | undefined {
  const result = v.safeParse(greetingSchema, parseJson(line));
  return result.success ? result.output : undefined;
}

/** A task that runs in a snapshot. Its ID and times are the node's. */
export type RemoteTask = Infer<typeof remoteTaskSchema>;

const timeMs = v.optional(v.pipe(v.number(), v.minValue(0), v.maxValue(8e15)));

/** The schema of `RemoteTask`. */
export const remoteTaskSchema = v.object({
  id: v.pipe(v.string(), v.regex(/^\d+(?:_\d+)?$/)),
  command: v.string(),
  dependency: v.string(),
  node: v.optional(v.string()),
  state: v.picklist(['pending', 'running', 'succeeded', 'failed', 'canceled']),
  status: v.optional(v.number()),
  startedMs: timeMs,
  finishedMs: timeMs,
});
