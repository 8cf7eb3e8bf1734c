/** Finds the names that the local `/etc/hosts` gives to loopback addresses. */
import { statSync } from 'node:fs';
import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { orUndefined } from '../../core/result.ts';
import { readText } from '../../os/read-files.ts';

/** A name that remote commands must resolve too, and an address that must be forwarded. */
export interface LoopbackAlias {
  readonly address: string;
  readonly name: string;
}

/**
 * The most aliases that are used. Ad blockers list a hundred thousand names, which need not
 * resolve.
 */
const ALIASES_MAX = 1000;
/** The address that Debian gives each host's own name, and that therefore stays the node's. */
const HOST_NAME_ADDRESS = '127.0.1.1';
const standardName = /^(?:localhost|ip6-localhost|ip6-loopback)$/;

let cached: { ctimeMs: number; aliases: readonly LoopbackAlias[] } | undefined;

/** Returns the current aliases. */
export function listLoopbackAliases(): readonly LoopbackAlias[] {
  const ctimeMs = orUndefined(() => statSync('/etc/hosts').ctimeMs) ?? 0;
  if (cached?.ctimeMs !== ctimeMs) {
    const lines = readText('/etc/hosts')?.split('\n') ?? [];
    cached = { ctimeMs, aliases: lines.flatMap(parseLine).slice(0, ALIASES_MAX) };
  }
  return cached.aliases;
}

/**
 * Returns the loopback aliases in a line of `/etc/hosts`. Omits the local host name, because ssh
 * and UDP would then reach the remote node under that name.
 */
function parseLine(line: string): LoopbackAlias[] {
  const [address = '', ...names] = line.replace(/#.*/, '').trim().split(/\s+/);
  const isLoopback = address.startsWith('127.') || address === '::1';
  if (!isLoopback || !isIP(address)) return [];
  return names
    .filter((name) => !standardName.test(name) && name.split('.')[0] !== hostname().split('.')[0])
    .map((name) => ({ address: address === HOST_NAME_ADDRESS ? '127.0.0.1' : address, name }));
}

/** Returns the local address for one that a node has requested, which cannot be trusted. */
export function chooseIpv4Address(aliases: readonly LoopbackAlias[], requested: string): string {
  return aliases.some(({ address }) => address === requested) ? requested : '127.0.0.1';
}
