/**
 * Serves the built web page from memory. Each file has its own route, so no request path ever
 * reaches the filesystem.
 */
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Handler, Hono } from 'hono';
import { etag } from 'hono/etag';
import { getMimeType } from 'hono/utils/mime';
import { errorResponse } from './responses.ts';

/** Matches `gzip` in Accept-Encoding, unless `q=0` rules it out. */
const GZIP_ACCEPTED = /\bgzip\b(?!;\s*q=0(\.0*)?(,|$))/;
const ETAG_CHARACTERS = 22;

/**
 * Loads the files of the web page and returns their routes.
 *
 * @param directory Contains each file, and a compressed copy with the suffix `.gz`.
 */
export function createStaticRoutes(directory: string): Hono {
  const page = new Hono();
  if (!existsSync(join(directory, 'index.html'))) {
    page.get('/', () => errorResponse(404, 'the web page is not built; run npm run build'));
    return page;
  }
  for (const name of readdirSync(directory).filter((each) => !each.endsWith('.gz'))) {
    const paths = name === 'index.html' ? ['/', '/index.html'] : [`/${name}`];
    page.on('GET', paths, etag(), createFileHandler(join(directory, name)));
  }
  return page;
}

function createFileHandler(path: string): Handler {
  const plain = readWithEtag(path);
  const compressed = readWithEtag(`${path}.gz`);
  return (c) => {
    const acceptsGzip = GZIP_ACCEPTED.test(c.req.header('Accept-Encoding') ?? '');
    const { bytes, tag } = acceptsGzip ? compressed : plain;
    return c.body(bytes, 200, {
      'Content-Type': getMimeType(path) ?? 'application/octet-stream',
      'Content-Length': String(bytes.length),
      ...(acceptsGzip && { 'Content-Encoding': 'gzip' }),
      ETag: tag,
      // Browsers revalidate on each visit, so they notice an upgrade.
      'Cache-Control': 'no-cache',
      Vary: 'Accept-Encoding',
    });
  };
}

function readWithEtag(path: string): { bytes: Uint8Array<ArrayBuffer>; tag: string } {
  const bytes = new Uint8Array(readFileSync(path));
  const digest = createHash('sha256').update(bytes).digest('base64url');
  return { bytes, tag: `"${digest.slice(0, ETAG_CHARACTERS)}"` };
}
