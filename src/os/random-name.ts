/** Generates random names for files, sockets and transports. */
import { closeSync, openSync, readSync } from 'node:fs';

/**
 * Returns an unguessable name with two hex digits per byte. Avoids node:crypto, which takes the
 * agent 6 ms to load.
 */
export function randomName(byteCount: number): string {
  const bytes = Buffer.alloc(byteCount);
  const source = openSync('/dev/urandom', 'r');
  readSync(source, bytes);
  closeSync(source);
  return bytes.toString('hex');
}
