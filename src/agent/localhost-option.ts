/** Parses `--localhost` and DSH_LOCALHOST. */
import { resolve } from 'node:path';
import type { Result } from '../core/result.ts';
import { readUser } from '../os/user.ts';
import { normalizePath } from '../os/mounts/mount-table.ts';

/** What the user has chosen for a command. */
export interface LocalhostOption {
  /**
   * How much to forward:
   * - `default`: forward what is safe, but for root only what is named.
   * - `caller`: forward what is safe, even for root.
   * - `node`: forward nothing.
   */
  readonly mode: 'default' | 'caller' | 'node';
  /** The named ports, as inclusive ranges. */
  readonly ports: readonly PortRange[];
  /** The named sockets and directories, as absolute paths. */
  readonly paths: readonly string[];
}

/** The first and the last port. */
export type PortRange = readonly [number, number];

/** The ports that are never forwarded: ssh and DNS, which the node needs for itself. */
export const NODE_PORTS: readonly number[] = [22, 53];
const PORT_MAX = 65_535;

/**
 * Parses comma-separated lists. A later list overrides the mode of an earlier one.
 *
 * @param directory The base of relative paths.
 */
export function parseLocalhost(
  lists: readonly string[],
  directory: string,
): Result<LocalhostOption> {
  let mode: LocalhostOption['mode'] = 'default';
  const ports: PortRange[] = [];
  const paths: string[] = [];
  for (const item of lists.flatMap((list) => list.split(','))) {
    const range = parsePortRange(item);
    if (mode === 'node') mode = 'default';
    if (item === 'node' && !lists.includes(item)) return fail(item, 'it must be the only item');
    if (NODE_PORTS.includes(Number(item))) return fail(item, "that port is always the node's");
    if (item === 'node' || item === 'caller') mode = item;
    else if (range) ports.push(range);
    else if (item.includes('/')) paths.push(toAbsolutePath(item, directory));
    else return fail(item, 'expected node, caller, a port, a port range or a path with a slash');
  }
  return { ok: true, value: { mode, ports, paths } };
}

/** Returns whether the user has asked for anything to be forwarded. */
export function isForwardingRequested({ mode, ports, paths }: LocalhostOption): boolean {
  return mode === 'caller' || (mode === 'default' && ports.length + paths.length > 0);
}

function parsePortRange(text: string): PortRange | undefined {
  if (!/^\d+(?:-\d+)?$/.test(text)) return undefined;
  const [first = 0, last = first] = text.split('-').map(Number);
  return first > 0 && first <= last && last <= PORT_MAX ? [first, last] : undefined;
}

function fail(item: string, reason: string): Result<never> {
  return { ok: false, reason: `invalid item '${item}' in --localhost or DSH_LOCALHOST: ${reason}` };
}

/**
 * Makes a path absolute and expands a leading `~/`, because shells do not expand `~` after `=` or a
 * comma.
 */
function toAbsolutePath(path: string, directory: string): string {
  const expanded = path.startsWith('~/') ? readUser().home + path.slice(1) : path;
  return normalizePath(resolve('/', directory, expanded));
}
