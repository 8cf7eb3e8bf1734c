/** Checks the length of a Unix socket's path. */
import type { Result } from '../core/result.ts';

/** sockaddr_un on Linux has room for 108 bytes, the last of which is a NUL. */
const SOCKET_PATH_BYTES_MAX = 107;

/** The kernel would cut a longer path, and the socket would get another name. */
export function checkSocketPath(path: string): Result<string> {
  const bytes = Buffer.byteLength(path);
  if (bytes <= SOCKET_PATH_BYTES_MAX) return { ok: true, value: path };
  const reason = `the socket path ${path} has ${bytes} bytes; at most ${SOCKET_PATH_BYTES_MAX} are possible`;
  return { ok: false, reason };
}
