/** Checks the length of a Unix socket's path. */
import type { Result } from '../../core/result.ts';

/**
 * The maximum length of a socket's path. On Linux, `sun_path` holds 108 bytes, including the
 * terminating NUL.
 */
const SOCKET_PATH_BYTES_MAX = 107;

/**
 * Checks that a path fits into `sockaddr_un`. A longer path would be truncated, giving the socket a
 * different name.
 *
 * @see unix(7)
 */
export function checkSocketPath(path: string): Result<string> {
  const bytes = Buffer.byteLength(path);
  if (bytes <= SOCKET_PATH_BYTES_MAX) return { ok: true, value: path };
  const reason = `the socket path ${path} has ${bytes} bytes; at most ${SOCKET_PATH_BYTES_MAX} are possible`;
  return { ok: false, reason };
}
