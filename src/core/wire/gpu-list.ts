/**
 * The body of a GPUS packet, which lists a node's GPUs. Each entry has these fields, with sizes in
 * bytes:
 *
 *     index     1
 *     kind      1  0: NVIDIA, 1: AMD
 *     state     1  index into `gpuStates`
 *     busy      1  utilization in percent; 255: unknown
 *     total     2  total memory; this and the next three fields are encoded by `encodeMemory`
 *     used      2  memory in use
 *     reserved  2  memory reserved by the jobs that share the GPU
 *     external  2  memory used by programs outside dsh
 *     held      4  how long the oldest job on the GPU has held it, in seconds
 *     model     1  length, followed by the text
 *     user      1  length, followed by the text
 */
import { type Gpu, gpuStates } from '../gpus.ts';
import { cleanText } from '../text/clean-text.ts';
import { type ByteReader, type ByteWriter, createReader, createWriter } from './bytes.ts';
import { decodeMemory, encodeMemory } from './load-report.ts';

/** The maximum number of GPUs per node. More would not fit in one packet. */
export const GPUS_MAX = 16;
const TEXT_BYTES_MAX = 32;
const UNKNOWN_UTILIZATION = 255;

/** Encodes up to GPUS_MAX GPUs. Their IDs are omitted, and long strings are truncated. */
export function encodeGpus(gpus: readonly Gpu[]): Uint8Array {
  const writer = createWriter();
  for (const gpu of gpus.slice(0, GPUS_MAX)) {
    const { index, kind, model, utilization, state, user } = gpu;
    writer.u8(index);
    writer.u8(kind === 'amd' ? 1 : 0);
    writer.u8(gpuStates.indexOf(state));
    writer.u8(utilization === undefined ? UNKNOWN_UTILIZATION : Math.round(100 * utilization));
    for (const bytes of [gpu.totalBytes, gpu.usedBytes, gpu.reservedBytes, gpu.externalBytes]) {
      writer.u16(encodeMemory(bytes));
    }
    writer.u32(gpu.heldSeconds);
    writeShortText(writer, model);
    writeShortText(writer, user);
  }
  return writer.finish();
}

/** Decodes a GPU list and sanitizes its strings. Returns undefined if it is malformed. */
export function decodeGpus(bytes: Uint8Array): Gpu[] | undefined {
  const reader = createReader(bytes);
  const gpus: Gpu[] = [];
  while (reader.hasMore() && gpus.length < GPUS_MAX) {
    const index = reader.u8();
    const kind = reader.u8();
    const state = reader.u8();
    const busy = reader.u8();
    gpus.push({
      index,
      kind: kind === 1 ? 'amd' : 'nvidia',
      totalBytes: decodeMemory(reader.u16()),
      usedBytes: decodeMemory(reader.u16()),
      reservedBytes: decodeMemory(reader.u16()),
      externalBytes: decodeMemory(reader.u16()),
      heldSeconds: reader.u32(),
      model: readShortText(reader),
      ...(busy !== UNKNOWN_UTILIZATION && { utilization: busy / 100 }),
      state: gpuStates[state] ?? 'unusable',
      user: readShortText(reader),
    });
  }
  return reader.isExhausted() ? gpus : undefined;
}

/** Writes a short text after a length byte. A longer text is truncated. */
export function writeShortText(writer: ByteWriter, text: string): void {
  const bytes = new TextEncoder().encode(text).subarray(0, TEXT_BYTES_MAX);
  writer.u8(bytes.byteLength);
  writer.bytes(bytes);
}

/** Reads and sanitizes a text that `writeShortText` wrote. */
export function readShortText(reader: ByteReader): string {
  const length = reader.u8();
  return cleanText(new TextDecoder().decode(reader.bytes(length)), TEXT_BYTES_MAX);
}
