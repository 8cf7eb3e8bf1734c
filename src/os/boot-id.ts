/** Identifies the running kernel. */
import { readFileSync } from 'node:fs';

/**
 * Returns the kernel's random boot ID, which containers share with their host. Process IDs and
 * device numbers are meaningful only within one boot. Throws if /proc is inaccessible.
 */
export function readBootId(): string {
  return readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
}
