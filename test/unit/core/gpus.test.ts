/**
 * Tests GPU classification on real nvidia-smi output, and the GPU locks, environment and wire
 * formats.
 */
import { describe, expect, test } from 'vitest';
import {
  type GpuLock,
  type GpuUsage,
  gpuEnvironment,
  classifyGpu,
  MEBIBYTE,
  parseGpuLocks,
  shareableBytes,
} from '../../../src/core/gpus.ts';
import { parseGpuProcesses, parseGpuRow } from '../../../src/dshd/measurement/nvidia.ts';
import { decodeGpus, encodeGpus } from '../../../src/core/wire/gpu-list.ts';
import { LOAD_REPORT_BYTES } from '../../../src/core/wire/load-report.ts';
import { decodeOffer, encodeOffer } from '../../../src/core/wire/queue-packets.ts';

const id = 'GPU-9221d5d1-b60b-a624-bf14-0a1819cfda3b';

/** The processes of job 7 are 70 to 79. */
const unused: GpuUsage = {
  locks: [],
  processes: [],
  uptimeSeconds: 100,
  getUserName: (uid) => (uid === 1 ? 'ann' : 'ben'),
  getProcessOwner: (pid) => `user of ${pid}`,
  isDescendant: (pid, job) => Math.floor(pid / 10) === job,
};

function lockOf(job: number, mebibytes: number): GpuLock {
  return { gpu: id, shareBytes: mebibytes * MEBIBYTE, uid: job, pid: job, sinceSeconds: job };
}

describe('GPU classification', () => {
  test.each([
    ['an idle GPU', 'NVIDIA H200, 143771, 0, 0', 'free'],
    ['a busy GPU', 'NVIDIA H200, 143771, 32362, 100', 'used'],
    ['a GPU that drives a desktop', 'NVIDIA GeForce RTX 4080 SUPER, 16376, 1740, 0', 'free'],
    ['an idle GPU without persistence mode', 'NVIDIA L40S, 46068, 0, 100', 'free'],
    ['a MIG-partitioned GPU', 'NVIDIA H100 80GB HBM3, 81559, 59, [N/A]', 'unusable'],
    [
      'a MIG instance in a container',
      'NVIDIA A100-SXM4-80GB, [Insufficient Permissions], [Insufficient Permissions], [N/A]',
      'unusable',
    ],
    ['one that says so', 'NVIDIA H100 80GB HBM3, 81559, 59, [N/A], Enabled', 'unusable'],
    ["Jetson's GPU", 'Orin (nvgpu), [N/A], [N/A], [N/A], [N/A]', 'free'],
    ['a card without a utilization', 'GeForce GTX 780, 3020, 0, [Not Supported], [N/A]', 'free'],
    ['a GPU with unified memory', 'NVIDIA GB10, [N/A], [N/A], 0', 'free'],
    [
      'a GPU that needs a reset',
      'NVIDIA H100 80GB HBM3, 81559, 0, [GPU requires reset]',
      'unusable',
    ],
  ])('recognizes the state of %s', (_, row, state) => {
    const reading = parseGpuRow(`0, ${id}, ${row}`)!;
    expect(classifyGpu(reading, unused).state).toBe(state);
  });

  test.each([
    '',
    'No devices were found',
    'Failed to initialize NVML: Driver/library version mismatch',
    'Unable to determine the device handle for GPU0000:07:00.0: Unknown Error',
    'XID 79, GPU has fallen off the bus',
  ])('ignores the message %j', (line) => {
    expect(parseGpuRow(line)).toBeUndefined();
  });

  test('reports a GPU as used if it has a large process, and as allocated if it is locked', () => {
    const reading = parseGpuRow(`0, ${id}, NVIDIA GB10, [N/A], [N/A], 0`)!;
    const desktop = parseGpuProcesses(`${id}, 1, 40\n`);
    const training = parseGpuProcesses(`${id}, 10291, 2566\n${id}, 10309, 28234\n`);
    const classify = (processes: typeof desktop, ...locks: GpuLock[]): object =>
      classifyGpu(reading, { ...unused, processes, locks });
    expect(classify(desktop)).toMatchObject({ state: 'free', user: '' });
    expect(classify(training)).toMatchObject({
      state: 'used',
      user: 'user of 10291,user of 10309',
    });
    expect(classify(training, lockOf(1, 0))).toMatchObject({ state: 'allocated', user: 'ann' });
  });

  test.each([
    ['two processes of one user', 9000, { 1: 4000, 2: 4500 }, 'ann'],
    ['two users', 9000, { 1: 4000, 3: 4500 }, 'ann,ben'],
    ["a user and another's desktop", 9000, { 1: 8000, 3: 90 }, 'ann'],
    ['a user and a process that cannot be inspected', 9000, { 1: 4000, 9: 4500 }, 'ann,?'],
    ['a user and memory without a process', 9000, { 1: 4000 }, 'ann,?'],
    ['only memory without a process', 9000, {}, ''],
  ])('names the users of a GPU with %s', (_, used, byProcess, user) => {
    const rows = Object.entries(byProcess).map((row) => `${id}, ${row.join(', ')}\n`);
    const gpu = classifyGpu(parseGpuRow(`0, ${id}, NVIDIA L4, 24000, ${used}, 0`)!, {
      ...unused,
      processes: parseGpuProcesses(rows.join('')),
      getProcessOwner: (pid) => ['ann', 'ann', 'ben'][pid - 1] ?? '',
    });
    expect(gpu).toMatchObject({ state: 'used', user });
  });

  test.each([
    ['that use no memory yet', 0, {}, 12_000],
    ['that use less than their shares', 9000, { 10: 3000, 11: 3000, 20: 3000 }, 12_000],
    ['of which one exceeds its share', 7000, { 10: 1000, 20: 6000 }, 10_000],
    ['next to a program outside dsh', 6000, { 10: 1000, 99: 5000 }, 7000],
    ['whose processes the driver does not list', 9000, {}, 3000],
  ])('computes the shareable memory with jobs %s', (_, used, byProcess, shareable) => {
    const rows = Object.entries(byProcess).map((row) => `${id}, ${row.join(', ')}\n`);
    const gpu = classifyGpu(parseGpuRow(`0, ${id}, NVIDIA L4, 24000, ${used}, 0`)!, {
      ...unused,
      processes: parseGpuProcesses(rows.join('')),
      locks: [lockOf(1, 8000), lockOf(2, 4000)],
    });
    expect(gpu).toMatchObject({ state: 'shared', user: 'ann,ben', heldSeconds: 99 });
    expect(shareableBytes(gpu) / MEBIBYTE).toBe(shareable);
  });
});

test('locks and their owners are parsed from /proc/net/unix', () => {
  const lines = [
    'Num       RefCount Protocol Flags    Type St Inode Path',
    '0000000000000000: 00000002 00000000 00010000 0001 01 16133 /run/dsh/dshd.sock',
    `0000000000000000: 00000002 00000000 00000000 0002 01 31234 @dsh-gpu/${id}/8000/1/1/1`,
    `0000000000000000: 00000002 00000000 00000000 0002 01 31235 @dsh-gpu/${id}/nonsense`,
    '0000000000000000: 00000002 00000000 00000000 0002 01 31236 @dsh-gpu/0000:62:00.0/0/2/2/2',
  ];
  expect(parseGpuLocks(`${lines.join('\n')}\n`)).toEqual([
    lockOf(1, 8000),
    { ...lockOf(2, 0), gpu: '0000:62:00.0' },
  ]);
});

test('the GPU environment lists the indexes of the granted GPUs', () => {
  const gpus = [3, 1].map((index) => ({ index, id: `GPU-${index}`, kind: 'nvidia' }) as const);
  expect(gpuEnvironment(gpus)).toEqual([
    'CUDA_DEVICE_ORDER=PCI_BUS_ID',
    'CUDA_VISIBLE_DEVICES=1,3',
    'NVIDIA_VISIBLE_DEVICES=GPU-1,GPU-3',
  ]);
  expect(gpuEnvironment(gpus.map((gpu) => ({ ...gpu, kind: 'amd' })))).toEqual([
    'ROCR_VISIBLE_DEVICES=1,3',
    'HIP_VISIBLE_DEVICES=0,1',
    'CUDA_VISIBLE_DEVICES=0,1',
    'AMD_VISIBLE_DEVICES=1,3',
  ]);
});

test('GPU lists and offers survive a round trip, and malformed ones are rejected', () => {
  const reading = parseGpuRow(`2, ${id}, NVIDIA H200, 143771, 32362, 87`)!;
  const gpu = classifyGpu(reading, { ...unused, locks: [lockOf(1, 8192)] });
  const [decoded] = decodeGpus(encodeGpus([gpu]))!;
  const { id: _, ...published } = gpu;
  expect(decoded).toEqual({
    ...published,
    totalBytes: expect.closeTo(gpu.totalBytes, -8),
    usedBytes: expect.closeTo(gpu.usedBytes, -8),
    externalBytes: expect.closeTo(gpu.usedBytes, -8),
  });
  const share = { bytes: 2 ** 33, capacityBytes: 2 ** 37 };
  const report = new Uint8Array(LOAD_REPORT_BYTES).fill(3);
  const offer = {
    epoch: 1,
    job: 7,
    report,
    gpus: [{ index: 2, id, kind: 'nvidia', share }],
  } as const;
  expect(decodeOffer(encodeOffer(offer))).toEqual(offer);
  for (const end of [1, 9, 16]) {
    expect(decodeOffer(encodeOffer(offer).subarray(0, end))).toBeUndefined();
    expect(decodeGpus(encodeGpus([gpu]).subarray(0, end))).toBeUndefined();
  }
  const forged = encodeOffer({ ...offer, gpus: [{ index: 2, id: '../x y', kind: 'nvidia' }] });
  expect(decodeOffer(forged)).toBeUndefined();
});
