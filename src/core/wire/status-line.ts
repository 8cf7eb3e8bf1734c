/**
 * The text format of the daemon's TCP ports: one line per node on port 8181, and one line for the
 * best node on port 8282. The columns are separated by spaces:
 *
 *      1 name
 *      2 state           ok, low-memory, draining, submit-only, down, unknown or unreachable
 *      3 load            runnable processes, including jobs that are about to start
 *      4 cpus            CPUs that jobs may use
 *      5 loadavg         the kernel's one-minute load average
 *      6 free            free memory in MiB
 *      7 total           total memory in MiB
 *      8 load weight     from the cluster file
 *      9 memory weight   from the cluster file
 *     10 jobs            unfinished dsh jobs
 *     11 age             seconds since the metrics were measured
 *     12 cost            of one more job, or `-` if the node cannot be chosen
 *     13 destination     the ssh destination
 *
 * New columns are only ever appended, so readers should ignore extra ones.
 */
import { MEBIBYTE } from '../gpus.ts';
import type { NodeStatus } from './node-status.ts';

/** Formats a node's status line, without a trailing newline. */
export function formatStatusLine(node: NodeStatus): string {
  return [
    node.name,
    node.state,
    formatNumber(node.load, 2),
    formatNumber(node.cpus, 2),
    formatNumber(node.loadavg, 2),
    formatNumber(node.freeBytes / MEBIBYTE, 0),
    formatNumber(node.totalBytes / MEBIBYTE, 0),
    formatNumber(node.loadWeight, 3),
    formatNumber(node.memoryWeight, 3),
    formatNumber(node.jobs, 0),
    formatNumber(node.ageSeconds, 1),
    node.cost === null ? '-' : formatNumber(node.cost, 4),
    node.destination,
  ].join(' ');
}

/** Formats a number with at most `digits` decimals and no trailing zeros: `2`, `0.25`. */
function formatNumber(value: number, digits: number): string {
  return String(Number(value.toFixed(digits)));
}
