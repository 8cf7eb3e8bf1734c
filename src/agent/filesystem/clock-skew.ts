/**
 * Warns of wrong clocks, which mislead make, since it compares file times.
 *
 * On NFS the server stamps files, so only its clock counts. Each command's runner reports the
 * newest time stamp on the files that the command changed. On other file systems the nodes stamp
 * files, and the runner reports its node's clock.
 *
 * Either clock was read after START was sent and before the report came. If it tells a time outside
 * that span, the difference is its least error. So a busy machine, which reads late, causes no
 * warning.
 */
import { describeSkew } from '../../core/text/quantity.ts';
import { decodeCommand } from '../../core/wire/command.ts';

/** make compares the times of files, and compilers can be quicker than this. */
const SKEW_MS_MAX = 100;

/**
 * Returns a warning if a clock is wrong that has just reported `timeMs`. Times are in ms since 1970.
 *
 * @param node undefined: the clock is the file server's.
 * @param sentMs when START was sent.
 */
export function explainClock(
  encodedCommand: Uint8Array,
  node: string | undefined,
  timeMs: number,
  sentMs: number,
): string | undefined {
  const apartMs = Math.max(timeMs - Date.now(), 0) + Math.min(timeMs - sentMs, 0);
  if (Math.abs(apartMs) <= SKEW_MS_MAX) return undefined;
  if (node !== undefined && isOnNfs(encodedCommand)) return undefined;
  const clock = `the clock of ${node ?? 'the file server'}`;
  return `${clock} is ${describeSkew(apartMs)} this one's; make compares file times, so synchronize the clocks`;
}

function isOnNfs(encodedCommand: Uint8Array): boolean {
  const command = decodeCommand(encodedCommand);
  return command.ok && (command.value.coherence?.directoryInode ?? 0) !== 0;
}
