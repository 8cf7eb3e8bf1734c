/**
 * Decides which requests to answer. The port listens on loopback only, so requests come from this
 * host. But a browser on this host also sends requests for the pages that it shows:
 *
 * - A site may let its own name resolve to 127.0.0.1 (DNS rebinding). Its page then counts as of
 *   the same origin. The Host header reveals this, so only loopback names and addresses are accepted.
 * - A page of another site may load data from here, though it cannot read it. That costs work and
 *   streams, so the daemon refuses it if the browser reports it. Following a link is harmless.
 *
 * HTTP requests cannot change anything; only the administrator's Unix socket can.
 */
import type { IncomingMessage } from 'node:http';
import { isLoopback } from '../address-resolver.ts';

export interface Refusal {
  readonly status: number;
  /** One line: what is wrong, and what was expected. */
  readonly error: string;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns why the request must be refused, or undefined if it may be answered. */
export function findRefusal(request: IncomingMessage): Refusal | undefined {
  const { method, headers, url = '/' } = request;
  // With several Host headers, a proxy may use a different one than Node.js.
  const [host = '', ...more] = request.headersDistinct['host'] ?? [];
  if (more.length > 0 || !isLoopbackHost(host)) {
    const error = `host '${host}': expected localhost or a loopback address, as in an ssh -L`;
    return { status: 421, error };
  }
  if (headers['sec-fetch-site'] === 'cross-site' && headers['sec-fetch-mode'] !== 'navigate') {
    const error = 'the request came from a page of another site: expected this page, or a program';
    return { status: 403, error };
  }
  if (method !== 'GET' && method !== 'HEAD') {
    const error = `method ${method}: expected GET or HEAD; to change something, use dshctl`;
    return { status: 405, error, headers: { Allow: 'GET, HEAD' } };
  }
  // An absolute URL names a host of its own, which would bypass the check above.
  if (!url.startsWith('/')) return { status: 404, error: `target '${url}': expected a path` };
  return undefined;
}

/** `host` as in the header, with or without a port. Any port is fine, since a tunnel has its own. */
export function isLoopbackHost(host: string): boolean {
  const [, name] = /^(\[[^\]]*\]|[^:]*)(?::\d{1,5})?$/.exec(host.toLowerCase()) ?? [];
  if (name === undefined) return false;
  return name === 'localhost' || (name.startsWith('[') ? name === '[::1]' : isLoopback(name));
}

/**
 * Sent with every response. The page may load only what this daemon serves, and other sites may not
 * embed it. There is no CORS header, so other sites cannot read the responses.
 */
export const securityHeaders = {
  'Content-Security-Policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'X-Content-Type-Options': 'nosniff',
  'Referrer-Policy': 'no-referrer',
  'Cross-Origin-Resource-Policy': 'same-origin',
  'Cross-Origin-Opener-Policy': 'same-origin',
  // The files of the page override this.
  'Cache-Control': 'no-store',
} as const;
