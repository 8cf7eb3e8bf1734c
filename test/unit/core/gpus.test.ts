/** What nvidia-smi prints, as people have posted it, and what a job may have of it. */
import { describe, expect, test } from 'vitest';
import {
  type GpuLock,
  type GpuUsage,
  gpuVariables,
  judgeGpu,
  MEBIBYTE,
  parseGpuLocks,
  spareBytes,
} from '../../../src/core/gpus.ts';
import { parseGpuProcesses, parseGpuRow } from '../../../src/dshd/nvidia.ts';
import { decodeGpus, encodeGpus } from '../../../src/core/wire/gpu-list.ts';
import { decodeGrant, encodeGrant } from '../../../src/core/wire/queue-packets.ts';

const id = 'GPU-9221d5d1-b60b-a624-bf14-0a1819cfda3b';

/** The processes of job 7 are 70 to 79. */
const unused: GpuUsage = {
  locks: [],
  processes: [],
  uptimeSeconds: 100,
  nameUser: (uid) => (uid === 1 ? 'ann' : 'ben'),
  userOf: (pid) => `user of ${pid}`,
  isBelow: (pid, job) => Math.floor(pid / 10) === job,
};

function lockOf(job: number, mebibytes: number): GpuLock {
  return { gpu: id, partBytes: mebibytes * MEBIBYTE, uid: job, pid: job, sinceSeconds: job };
}

describe('a GPU', () => {
  test.each([
    ['an idle one', 'NVIDIA H200, 143771, 0, 0', 'free'],
    ['a loaded one', 'NVIDIA H200, 143771, 32362, 100', 'used'],
    ['one that draws a desktop', 'NVIDIA GeForce RTX 4080 SUPER, 16376, 1740, 0', 'free'],
    ['an idle one without persistence mode', 'NVIDIA L40S, 46068, 0, 100', 'free'],
    ['a divided one', 'NVIDIA H100 80GB HBM3, 81559, 59, [N/A]', 'unusable'],
    [
      'a part of one in a container',
      'NVIDIA A100-SXM4-80GB, [Insufficient Permissions], [Insufficient Permissions], [N/A]',
      'unusable',
    ],
    ['one that uses the memory of the host', 'NVIDIA GB10, [N/A], [N/A], 0', 'free'],
    ['one that needs a reset', 'NVIDIA H100 80GB HBM3, 81559, 0, [GPU requires reset]', 'unusable'],
  ])('%s', (_, row, state) => {
    const reading = parseGpuRow(`0, ${id}, ${row}`)!;
    expect(judgeGpu(reading, unused).state).toBe(state);
  });

  test.each([
    '',
    'No devices were found',
    'Failed to initialize NVML: Driver/library version mismatch',
    'Unable to determine the device handle for GPU0000:07:00.0: Unknown Error',
    'XID 79, GPU has fallen off the bus',
  ])('is not a message: %s', (line) => {
    expect(parseGpuRow(line)).toBeUndefined();
  });

  test('is used by a large process, whatever its memory says, and taken with a lock', () => {
    const reading = parseGpuRow(`0, ${id}, NVIDIA GB10, [N/A], [N/A], 0`)!;
    const desktop = parseGpuProcesses(`${id}, 1, 40\n`);
    const training = parseGpuProcesses(`${id}, 10291, 2566\n${id}, 10309, 28234\n`);
    const judge = (processes: typeof desktop, ...locks: GpuLock[]): object =>
      judgeGpu(reading, { ...unused, processes, locks });
    expect(judge(desktop)).toMatchObject({ state: 'free', user: '' });
    expect(judge(training)).toMatchObject({ state: 'used', user: 'user of 10291' });
    expect(judge(training, lockOf(1, 0))).toMatchObject({ state: 'taken', user: 'ann' });
  });

  test.each([
    ['that take nothing yet', 0, {}, 12_000],
    ['that take less than their parts', 9000, { 10: 3000, 11: 3000, 20: 3000 }, 12_000],
    ['of which one takes too much', 7000, { 10: 1000, 20: 6000 }, 10_000],
    ['beside a program without dsh', 6000, { 10: 1000, 99: 5000 }, 7000],
    ['whose processes the driver does not name', 9000, {}, 3000],
  ])('has room beside jobs %s', (_, used, byProcess, spare) => {
    const rows = Object.entries(byProcess).map((row) => `${id}, ${row.join(', ')}\n`);
    const gpu = judgeGpu(parseGpuRow(`0, ${id}, NVIDIA L4, 24000, ${used}, 0`)!, {
      ...unused,
      processes: parseGpuProcesses(rows.join('')),
      locks: [lockOf(1, 8000), lockOf(2, 4000)],
    });
    expect(gpu).toMatchObject({ state: 'shared', user: 'ann,ben', heldSeconds: 99 });
    expect(spareBytes(gpu) / MEBIBYTE).toBe(spare);
  });
});

test('locks are found among the sockets, with their users', () => {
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

test('programs are told the numbers of their GPUs', () => {
  const gpus = [3, 1].map((index) => ({ index, id: `GPU-${index}`, kind: 'nvidia' }) as const);
  expect(gpuVariables(gpus)).toEqual([
    'CUDA_DEVICE_ORDER=PCI_BUS_ID',
    'CUDA_VISIBLE_DEVICES=1,3',
    'NVIDIA_VISIBLE_DEVICES=GPU-1,GPU-3',
  ]);
  expect(gpuVariables(gpus.map((gpu) => ({ ...gpu, kind: 'amd' })))).toEqual([
    'ROCR_VISIBLE_DEVICES=1,3',
    'HIP_VISIBLE_DEVICES=0,1',
    'CUDA_VISIBLE_DEVICES=0,1',
    'AMD_VISIBLE_DEVICES=1,3',
  ]);
});

test('GPUs and offers stay the same over the network', () => {
  const reading = parseGpuRow(`2, ${id}, NVIDIA H200, 143771, 32362, 87`)!;
  const gpu = judgeGpu(reading, { ...unused, locks: [lockOf(1, 8192)] });
  const [decoded] = decodeGpus(encodeGpus([gpu]))!;
  const { id: _, ...shown } = gpu;
  expect(decoded).toEqual({
    ...shown,
    totalBytes: expect.closeTo(gpu.totalBytes, -8),
    usedBytes: expect.closeTo(gpu.usedBytes, -8),
    outsideBytes: expect.closeTo(gpu.usedBytes, -8),
  });
  const part = { bytes: 2 ** 33, ofBytes: 2 ** 37 };
  const grant = { epoch: 1, job: 7, gpus: [{ index: 2, id, kind: 'nvidia', part }] } as const;
  expect(decodeGrant(encodeGrant(grant))).toEqual(grant);
  for (const end of [1, 9, 16]) {
    expect(decodeGrant(encodeGrant(grant).subarray(0, end))).toBeUndefined();
    expect(decodeGpus(encodeGpus([gpu]).subarray(0, end))).toBeUndefined();
  }
  const forged = encodeGrant({ ...grant, gpus: [{ index: 2, id: '../x y', kind: 'nvidia' }] });
  expect(decodeGrant(forged)).toBeUndefined();
});
