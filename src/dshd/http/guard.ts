/**
 * Decides which HTTP requests to accept. The server listens on loopback only, so every request is
 * local. However, a local browser also sends requests on behalf of the pages that it displays:
 *
 * - A site can make its own name resolve to 127.0.0.1 (DNS rebinding), so that its page counts as
 *   same-origin. The Host header reveals this, so only loopback names and addresses are accepted.
 * - A cross-site page can request data, although it cannot read the response. That wastes CPU time,
 *   so requests that the browser marks as cross-site are rejected. Following a
 *   link is harmless.
 *
 * HTTP requests cannot change any state; that requires one of the daemon's Unix sockets.
 */
import type { IncomingMessage } from 'node:http';
import { isLoopback } from '../network/address-resolver.ts';

/** The error response to a rejected request. */
export interface Rejection {
  readonly status: number;
  /** A one-line message that says what is wrong and what was expected. */
  readonly error: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns why the request must be rejected, or undefined if it is acceptable. */
export function checkRequest(request: IncomingMessage): Rejection | undefined {
  const { method, headers, url = '/' } = request;
  // If there are several Host headers, a proxy and Node.js might each use a different one.
  const [host = '', ...extraHosts] = request.headersDistinct['host'] ?? [];
  if (extraHosts.length > 0 || !isLoopbackHost(host)) {
    const error = `host '${host}': expected localhost or a loopback address, as with ssh -L`;
    return { status: 421, error };
  }
  if (headers['sec-fetch-site'] === 'cross-site' && headers['sec-fetch-mode'] !== 'navigate') {
    const error = 'cross-site request: expected a request from the dsh web page or from a program';
    return { status: 403, error };
  }
  if (method !== 'GET' && method !== 'HEAD') {
    const error = `method ${method}: expected GET or HEAD; to change something, use dshctl`;
    return { status: 405, error, headers: { Allow: 'GET, HEAD' } };
  }
  // An absolute URL names its own host, which would bypass the Host check.
  if (!url.startsWith('/')) return { status: 404, error: `target '${url}': expected a path` };
  return undefined;
}

/** Matches `NAME[:PORT]`, where NAME may be an IPv6 address in brackets. */
const HOST_HEADER = /^(\[[^\]]*\]|[^:]*)(?::\d{1,5})?$/;

/**
 * Returns whether a Host header names localhost or a loopback address. Any port is accepted,
 * because a forwarded port may differ from the daemon's.
 */
export function isLoopbackHost(host: string): boolean {
  const [, name] = HOST_HEADER.exec(host.toLowerCase()) ?? [];
  if (name === undefined) return false;
  if (name.startsWith('[')) return name === '[::1]';
  return name === 'localhost' || isLoopback(name);
}

/**
 * Headers sent with every response. The page may load only what this daemon serves, and other sites
 * may not embed it. There is no CORS header, so other sites cannot read the responses.
 */
export const securityHeaders = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cross-Origin-Opener-Policy': 'same-origin',
  // The static files of the web page override this.
  'Cache-Control': 'no-store',
} as const;
