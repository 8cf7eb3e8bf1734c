/** Identifies the running kernel. */
import { readFileSync } from 'node:fs';
import { orUndefined } from '../core/result.ts';
import { ignoreInaccessible } from './system-error.ts';

/**
 * Returns the kernel's random boot ID, which containers share with their host. Process IDs and
 * device numbers are meaningful only within one boot.
 *
 * Returns undefined in a sandbox that lacks or masks the ID. Two such hosts need not share a kernel.
 */
export function readBootId(): string | undefined {
  const read = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8');
  return orUndefined(read, ignoreInaccessible)?.trim() || undefined;
}
