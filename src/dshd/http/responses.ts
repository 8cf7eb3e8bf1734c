/** Builds responses. They state their length, because Hono leaves it out when it answers HEAD. */
import type { RefusedAnswer } from '../../core/wire/web-api.ts';

export function textResponse(body: string, type: string, init: Init = {}): Response {
  const length = String(Buffer.byteLength(body));
  const headers = { 'Content-Type': type, 'Content-Length': length, ...init.headers };
  return new Response(body, { ...init, headers });
}

export function jsonResponse(value: object, init?: Init): Response {
  return textResponse(`${stringify(value)}\n`, 'application/json', init);
}

/** @param error one line: what is wrong, and what was expected. */
export function errorResponse(status: number, error: string, headers: HeaderMap = {}): Response {
  return jsonResponse({ error } satisfies RefusedAnswer, { status, headers });
}

type HeaderMap = Readonly<Record<string, string>>;

interface Init {
  readonly status?: number;
  readonly headers?: HeaderMap;
}

/** Serializes to JSON with at most four decimals, which is enough for people and plots. */
export function stringify(value: object): string {
  return JSON.stringify(value, (_key, item: unknown) =>
    typeof item === 'number' && !Number.isInteger(item) ? Math.round(item * 1e4) / 1e4 : item,
  );
}
