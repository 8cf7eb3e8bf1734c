/** Builds HTTP responses. Each sets Content-Length, because Hono omits it in responses to HEAD. */
import type { ErrorResponse } from '../../core/wire/web-api.ts';

/** Returns a response with a text body of media type `type`. */
export function textResponse(body: string, type: string, init: ResponseOptions = {}): Response {
  const length = String(Buffer.byteLength(body));
  const headers = { 'Content-Type': type, 'Content-Length': length, ...init.headers };
  return new Response(body, { ...init, headers });
}

/** Returns a response whose body is one line of JSON. */
export function jsonResponse(value: object, init?: ResponseOptions): Response {
  return textResponse(`${toRoundedJson(value)}\n`, 'application/json', init);
}

/**
 * Returns a JSON error response.
 *
 * @param error A one-line message that says what is wrong and what was expected.
 */
export function errorResponse(status: number, error: string, headers: HeaderMap = {}): Response {
  return jsonResponse({ error } satisfies ErrorResponse, { status, headers });
}

type HeaderMap = Readonly<Record<string, string>>;

interface ResponseOptions {
  readonly status?: number;
  readonly headers?: HeaderMap;
}

/** Serializes a value as JSON with at most four decimals, which is enough for display and plots. */
export function toRoundedJson(value: object): string {
  return JSON.stringify(value, (_key, item: unknown) =>
    typeof item === 'number' && !Number.isInteger(item) ? Math.round(item * 1e4) / 1e4 : item,
  );
}
