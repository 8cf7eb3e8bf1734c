/**
 * The GPUs of a node in its GPUS packet, each as
 *
 *     index   1
 *     kind    1  0: NVIDIA, 1: AMD
 *     state   1  its position in `gpuStates`
 *     busy    1  percent; 255: unknown
 *     total   2  memory, as in a record
 *     used    2
 *     parts   2
 *     outside 2
 *     held    4  seconds
 *     model   1 and its length
 *     user    1 and its length
 */
import { type Gpu, gpuStates } from '../gpus.ts';
import { cleanText } from '../text/clean-text.ts';
import { createReader, createWriter } from './bytes.ts';
import { decodeMemory, encodeMemory } from './load-report.ts';

/** So many fit into a packet. */
export const GPUS_MAX = 16;
const TEXT_BYTES_MAX = 32;
const UNKNOWN = 255;

export function encodeGpus(gpus: readonly Gpu[]): Uint8Array {
  const writer = createWriter();
  const text = (value: string): void => {
    const bytes = new TextEncoder().encode(value).subarray(0, TEXT_BYTES_MAX);
    writer.u8(bytes.byteLength);
    writer.bytes(bytes);
  };
  for (const gpu of gpus.slice(0, GPUS_MAX)) {
    const { index, kind, model, busyShare, state, user } = gpu;
    writer.u8(index);
    writer.u8(kind === 'amd' ? 1 : 0);
    writer.u8(gpuStates.indexOf(state));
    writer.u8(busyShare === undefined ? UNKNOWN : Math.round(100 * busyShare));
    for (const bytes of [gpu.totalBytes, gpu.usedBytes, gpu.partBytes, gpu.outsideBytes]) {
      writer.u16(encodeMemory(bytes));
    }
    writer.u32(gpu.heldSeconds);
    text(model);
    text(user);
  }
  return writer.finish();
}

/** Undefined: malformed. */
export function decodeGpus(bytes: Uint8Array): Gpu[] | undefined {
  const reader = createReader(bytes);
  const text = (): string =>
    cleanText(new TextDecoder().decode(reader.bytes(reader.u8())), TEXT_BYTES_MAX);
  const gpus: Gpu[] = [];
  while (reader.remaining() > 0 && !reader.hasFailed() && gpus.length < GPUS_MAX) {
    const [index, kind, state, busy] = [reader.u8(), reader.u8(), reader.u8(), reader.u8()];
    gpus.push({
      index,
      kind: kind === 1 ? 'amd' : 'nvidia',
      totalBytes: decodeMemory(reader.u16()),
      usedBytes: decodeMemory(reader.u16()),
      partBytes: decodeMemory(reader.u16()),
      outsideBytes: decodeMemory(reader.u16()),
      heldSeconds: reader.u32(),
      model: text(),
      ...(busy !== UNKNOWN && { busyShare: busy / 100 }),
      state: gpuStates[state] ?? 'unusable',
      user: text(),
    });
  }
  return reader.isExhausted() ? gpus : undefined;
}
