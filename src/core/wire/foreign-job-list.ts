/**
 * The body of a FOREIGN packet, which lists the totals of a node's foreign jobs by owner
 * (`../load/foreign-jobs.ts`). Each entry has these fields, with sizes in bytes:
 *
 *     uid     4
 *     jobs    2
 *     CPUs    4  in thousandths
 *     memory  2  encoded by `encodeMemory`
 *     user    1  length, followed by the text
 */
import type { ForeignJobs } from './node-status.ts';
import { createReader, createWriter } from './bytes.ts';
import { MILLICPUS_PER_CPU, toMillicpus } from './constraints.ts';
import { readShortText, writeShortText } from './gpu-list.ts';
import { decodeMemory, encodeMemory } from './load-report.ts';

/** The most owners in a list. More would not fit in one packet. */
const OWNERS_MAX = 30;

/** Encodes the first OWNERS_MAX entries. Long user names are truncated. */
export function encodeForeignJobs(owners: readonly ForeignJobs[]): Uint8Array {
  const writer = createWriter();
  for (const { uid, jobs, cpus, memoryBytes, user } of owners.slice(0, OWNERS_MAX)) {
    writer.u32(uid);
    writer.u16(jobs);
    writer.u32(Math.min(toMillicpus(cpus), 2 ** 32 - 1));
    writer.u16(encodeMemory(memoryBytes));
    writeShortText(writer, user);
  }
  return writer.finish();
}

/** Decodes the list and sanitizes its strings. Returns undefined if it is malformed. */
export function decodeForeignJobs(bytes: Uint8Array): ForeignJobs[] | undefined {
  const reader = createReader(bytes);
  const owners: ForeignJobs[] = [];
  while (reader.hasMore() && owners.length < OWNERS_MAX) {
    owners.push({
      uid: reader.u32(),
      jobs: reader.u16(),
      cpus: reader.u32() / MILLICPUS_PER_CPU,
      memoryBytes: decodeMemory(reader.u16()),
      user: readShortText(reader),
    });
  }
  return reader.isExhausted() ? owners : undefined;
}
