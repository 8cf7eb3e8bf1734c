/**
 * The bodies of the PENDING and OFFER packets, with sizes in bytes.
 *
 * PENDING lists the resource requests of a dispatcher's pending jobs:
 *
 *     job         4
 *     waited      4  milliseconds
 *     CPUs        4  in thousandths
 *     memory      2  encoded by `encodeMemory`
 *     GPUs        1
 *     flags       1  1: claim (the receiver must set freed resources aside until the job fits),
 *                    2: does not wait for CPUs, 4: fractional GPU, 8: exclusive
 *     GPU memory  2  per GPU
 *     account     4
 *     held        4  the account's GPUs or CPUs, in 1024ths
 *     waited      4  milliseconds for which the account has waited for its turn
 *
 * OFFER says what a node has set aside for a pending job. It has the dispatcher's epoch (its start
 * time, 6 bytes), the job ID (4) and the node's load report, followed by an entry for each GPU:
 *
 *     index     1
 *     kind      1  0: NVIDIA, 1: AMD
 *     share     4  MiB; 0: the whole GPU
 *     capacity  4  MiB; the GPU's total memory
 *     id        1  length, followed by the text
 */
import { type GrantedGpu, MEBIBYTE } from '../gpus.ts';
import { HELD_SCALE, type PendingRequest } from './resource-request.ts';
import { type ByteReader, createReader, createWriter } from './bytes.ts';
import { MILLICPUS_PER_CPU, toMillicpus } from './constraints.ts';
import { decodeMemory, encodeMemory, LOAD_REPORT_BYTES } from './load-report.ts';

const PENDING_REQUEST_BYTES = 30;
const CLAIM = 1;
const SKIPS_CPU_WAIT = 2;
const FRACTIONAL = 4;
const EXCLUSIVE = 8;
/** The most pending requests in one PENDING packet. */
export const PENDING_REQUESTS_MAX = 44;

/** Encodes the body of a PENDING packet. */
export function encodePendingRequests(pendingRequests: readonly PendingRequest[]): Uint8Array {
  const writer = createWriter();
  const toU32 = (value: number): number => Math.min(2 ** 32 - 1, Math.max(0, Math.round(value)));
  for (const request of pendingRequests) {
    const { job, resources, waitedMs, hasClaim, account, held, accountWaitedMs } = request;
    writer.u32(job);
    writer.u32(toU32(waitedMs));
    writer.u32(toMillicpus(resources.cpus));
    writer.u16(encodeMemory(resources.memoryBytes));
    writer.u8(resources.gpus);
    writer.u8(
      (hasClaim ? CLAIM : 0) |
        (resources.skipsCpuWait ? SKIPS_CPU_WAIT : 0) |
        (resources.isFractional ? FRACTIONAL : 0) |
        (resources.isExclusive ? EXCLUSIVE : 0),
    );
    writer.u16(encodeMemory(resources.gpuMemoryBytes));
    writer.u32(account);
    writer.u32(toU32(held * HELD_SCALE));
    writer.u32(toU32(accountWaitedMs));
  }
  return writer.finish();
}

/** Decodes the body of a PENDING packet. Returns undefined if it is malformed. */
export function decodePendingRequests(bytes: Uint8Array): PendingRequest[] | undefined {
  const count = bytes.byteLength / PENDING_REQUEST_BYTES;
  if (!Number.isInteger(count) || count > PENDING_REQUESTS_MAX) return undefined;
  const reader = createReader(bytes);
  return Array.from({ length: count }, () => readPendingRequest(reader));
}

function readPendingRequest(reader: ByteReader): PendingRequest {
  const job = reader.u32();
  const waitedMs = reader.u32();
  const cpus = reader.u32() / MILLICPUS_PER_CPU;
  const memoryBytes = decodeMemory(reader.u16());
  const gpus = reader.u8();
  const flags = reader.u8();
  const gpuMemoryBytes = decodeMemory(reader.u16());
  const account = reader.u32();
  const held = reader.u32() / HELD_SCALE;
  const accountWaitedMs = reader.u32();

  const resources = {
    cpus,
    memoryBytes,
    gpus,
    gpuMemoryBytes,
    ...((flags & SKIPS_CPU_WAIT) !== 0 && { skipsCpuWait: true as const }),
    ...((flags & FRACTIONAL) !== 0 && { isFractional: true as const }),
    ...((flags & EXCLUSIVE) !== 0 && { isExclusive: true as const }),
  };
  const hasClaim = (flags & CLAIM) !== 0;
  return { job, resources, waitedMs, hasClaim, account, held, accountWaitedMs };
}

interface OfferBody {
  /**
   * The dispatcher's epoch (its start time). It is needed because a restarted dispatcher may reuse
   * job IDs.
   */
  readonly epoch: number;
  readonly job: number;
  /** The encoded load report by which the dispatcher ranks the offer. */
  readonly report: Uint8Array;
  readonly gpus: readonly GrantedGpu[];
}

/** Encodes the body of an OFFER packet. */
export function encodeOffer({ epoch, job, report, gpus }: OfferBody): Uint8Array {
  const writer = createWriter();
  writer.u48(epoch);
  writer.u32(job);
  writer.bytes(report);
  for (const { index, kind, id, share } of gpus) {
    const bytes = new TextEncoder().encode(id);
    writer.u8(index);
    writer.u8(kind === 'amd' ? 1 : 0);
    writer.u32((share?.bytes ?? 0) / MEBIBYTE);
    writer.u32((share?.capacityBytes ?? 0) / MEBIBYTE);
    writer.u8(bytes.byteLength);
    writer.bytes(bytes);
  }
  return writer.finish();
}

/**
 * Decodes the body of an OFFER packet. Returns undefined if it is malformed or a GPU ID is unsafe.
 */
export function decodeOffer(bytes: Uint8Array): OfferBody | undefined {
  const reader = createReader(bytes);
  const epoch = reader.u48();
  const job = reader.u32();
  const report = reader.bytes(LOAD_REPORT_BYTES);
  const gpus: GrantedGpu[] = [];
  while (reader.hasMore()) {
    const index = reader.u8();
    const kind = reader.u8() === 1 ? 'amd' : 'nvidia';
    const share = { bytes: reader.u32() * MEBIBYTE, capacityBytes: reader.u32() * MEBIBYTE };
    const idLength = reader.u8();
    const id = new TextDecoder().decode(reader.bytes(idLength));
    gpus.push({ index, kind, id, ...(share.bytes > 0 && { share }) });
  }
  // The ID becomes part of a lock name and is passed to other programs.
  const hasValidIds = gpus.every(({ id }) => /^[\w:.-]{1,64}$/.test(id));
  return reader.isExhausted() && hasValidIds ? { epoch, job, report, gpus } : undefined;
}
