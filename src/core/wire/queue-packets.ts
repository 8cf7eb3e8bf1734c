/**
 * The bodies of WANT and OFFER packets. WANT has the tickets of waiting requests, the oldest first, each as
 *
 *     job         4
 *     waited      4  ms
 *     CPUs        2  eighths
 *     memory      2  as in a record
 *     GPUs        1
 *     flags       1  1: keep for it what is freed; 2: it holds its CPUs; 4: it takes a part of a GPU
 *     GPU memory  2  of each
 *
 * OFFER says what a node has reserved for such a request: the epoch of the dispatcher (6 bytes) and the job (4),
 * then for each GPU
 *
 *     index  1
 *     kind   1  0: NVIDIA, 1: AMD
 *     part   4  mebibytes; 0: the whole GPU
 *     of     4  mebibytes
 *     id     1 and its length
 */
import { type GrantedGpu, MEBIBYTE } from '../gpus.ts';
import type { Ticket } from '../queue/resource-request.ts';
import { createReader, createWriter } from './bytes.ts';
import { decodeMemory, encodeMemory } from './load-report.ts';

const TICKET_BYTES = 16;
const CLAIM = 1;
const HELD = 2;
const PART = 4;
export const TICKETS_MAX = 64;

export function encodeTickets(tickets: readonly Ticket[]): Uint8Array {
  const writer = createWriter(tickets.length * TICKET_BYTES);
  for (const { job, need, waitedMs, isClaim } of tickets) {
    writer.u32(job);
    writer.u32(Math.min(2 ** 32 - 1, Math.max(0, Math.round(waitedMs))));
    writer.u16(Math.min(0xffff, Math.round(need.cpus * 8)));
    writer.u16(encodeMemory(need.memoryBytes));
    writer.u8(need.gpus);
    writer.u8((isClaim ? CLAIM : 0) | (need.isHeld ? HELD : 0) | (need.isPart ? PART : 0));
    writer.u16(encodeMemory(need.gpuMemoryBytes));
  }
  return writer.finish();
}

/** Undefined: malformed. */
export function decodeTickets(bytes: Uint8Array): Ticket[] | undefined {
  const count = bytes.byteLength / TICKET_BYTES;
  if (!Number.isInteger(count) || count > TICKETS_MAX) return undefined;
  const reader = createReader(bytes);
  return Array.from({ length: count }, () => {
    const [job, waitedMs] = [reader.u32(), reader.u32()];
    const [cpus, memoryBytes] = [reader.u16() / 8, decodeMemory(reader.u16())];
    const [gpus, flags, gpuMemoryBytes] = [reader.u8(), reader.u8(), decodeMemory(reader.u16())];
    const need = {
      cpus,
      memoryBytes,
      gpus,
      gpuMemoryBytes,
      ...((flags & HELD) !== 0 && { isHeld: true as const }),
      ...((flags & PART) !== 0 && { isPart: true as const }),
    };
    return { job, need, waitedMs, isClaim: (flags & CLAIM) !== 0 };
  });
}

interface Grant {
  /** A dispatcher that has restarted counts its jobs anew. */
  readonly epoch: number;
  readonly job: number;
  readonly gpus: readonly GrantedGpu[];
}

export function encodeGrant({ epoch, job, gpus }: Grant): Uint8Array {
  const writer = createWriter(10 + gpus.length * 56);
  writer.u48(epoch);
  writer.u32(job);
  for (const { index, kind, id, part } of gpus) {
    const bytes = new TextEncoder().encode(id);
    writer.u8(index);
    writer.u8(kind === 'amd' ? 1 : 0);
    writer.u32((part?.bytes ?? 0) / MEBIBYTE);
    writer.u32((part?.ofBytes ?? 0) / MEBIBYTE);
    writer.u8(bytes.byteLength);
    writer.bytes(bytes);
  }
  return writer.finish();
}

/** Undefined: malformed. */
export function decodeGrant(bytes: Uint8Array): Grant | undefined {
  const reader = createReader(bytes);
  const epoch = reader.u48();
  const job = reader.u32();
  const gpus: GrantedGpu[] = [];
  while (reader.remaining() > 0 && !reader.hasFailed()) {
    const [index, kind] = [reader.u8(), reader.u8() === 1 ? 'amd' : 'nvidia'] as const;
    const part = { bytes: reader.u32() * MEBIBYTE, ofBytes: reader.u32() * MEBIBYTE };
    const id = new TextDecoder().decode(reader.bytes(reader.u8()));
    gpus.push({ index, kind, id, ...(part.bytes > 0 && { part }) });
  }
  // The id becomes a part of a name, and the whole goes through other programs.
  const isSound = gpus.every(({ id }) => /^[\w:.-]{1,64}$/.test(id));
  return reader.isExhausted() && isSound ? { epoch, job, gpus } : undefined;
}
