/** Reads the attributes that a job inherits from the process that submits it. */
import { readFileSync, readlinkSync, statSync } from 'node:fs';
import { getPriority } from 'node:os';
import type { Launch } from '../../core/wire/job-service.ts';
import { removeBundledLibrary } from './bundled-library.ts';

/** The two numeric columns of /proc/PID/limits. */
const SOFT_AND_HARD_LIMIT = / (-?\d+) +(-?\d+) /g;

/** Reads a process's umask, nice value and resource limits from /proc. */
export function readAttributes(pid: number): Pick<Launch, 'umask' | 'nice' | 'limits'> {
  const limits = readFileSync(`/proc/${pid}/limits`, 'latin1')
    .replaceAll('unlimited', '-1')
    .matchAll(SOFT_AND_HARD_LIMIT);
  return {
    umask: Number.parseInt(readStatusField(pid, 'Umask') || '22', 8),
    nice: getPriority(pid),
    limits: [...limits].map(([, soft, hard]) => [Number(soft), Number(hard)]),
  };
}

/** Returns a process's arguments or environment, with one character for each byte. */
export function readStrings(pid: number, file: 'cmdline' | 'environ'): string[] {
  return readFileSync(`/proc/${pid}/${file}`, 'latin1').split('\0').slice(0, -1);
}

/** Reads what a supervisor needs in order to repeat the command line of a `dsh --detach` process. */
export function readLaunch(pid: number): Launch {
  return {
    ...readAttributes(pid),
    arguments: readStrings(pid, 'cmdline').slice(1),
    environment: readStrings(pid, 'environ').flatMap(restorePreload),
    directory: readlinkSync(`/proc/${pid}/cwd`, 'latin1'),
  };
}

/** Undoes the preloading of dsh's own library in a `NAME=value` entry, because /proc still shows it. */
function restorePreload(entry: string): string[] {
  const prefix = 'LD_PRELOAD=';
  if (!entry.startsWith(prefix)) return [entry];
  const value = removeBundledLibrary(entry.slice(prefix.length));
  return value === undefined ? [] : [prefix + value];
}

/** Returns a field of /proc/PID/status, or an empty string. */
export function readStatusField(pid: number, name: string): string {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return new RegExp(`^${name}:(.*)`, 'm').exec(status)?.[1]!.trim() ?? '';
}

/** Identifies this process to the job service. */
export function describeCaller(): { readonly pid: number; readonly pidNamespace: number } {
  return { pid: process.pid, pidNamespace: statSync('/proc/self/ns/pid').ino };
}

/** Returns whether a `NAME=value` entry locates the ssh credentials of a login. */
export function isCredential(entry: string): boolean {
  return /^(?:SSH_AUTH_SOCK|KRB5CCNAME)=/.test(entry);
}

/** Converts an environment to the `NAME=value` entries of a `Launch`. */
export function toEnvironmentEntries(environment: NodeJS.ProcessEnv): string[] {
  return Object.entries(environment).map(([name, value]) => toByteString(`${name}=${value}`));
}

/** Converts the entries of `toEnvironmentEntries` back to an environment. */
export function fromEnvironmentEntries(entries: readonly string[]): NodeJS.ProcessEnv {
  return Object.fromEntries(entries.map((entry) => fromBytes(entry).split(/=(.*)/s, 2)));
}

/** Returns a string that has one character for each UTF-8 byte of `text`. */
export function toByteString(text: string): string {
  return Buffer.from(text).toString('latin1');
}

/** Decodes a string of `toByteString` back to text. Invalid UTF-8 becomes U+FFFD. */
export function fromBytes(bytes: string): string {
  return Buffer.from(bytes, 'latin1').toString();
}
