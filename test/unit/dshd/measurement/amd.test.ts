/** Tests which GPUs a node offers, with AMD cards as the kernel shows them. */
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { expect, test } from 'vitest';
import type { GpuReading } from '../../../../src/core/gpus.ts';
import { selectOfferedGpus } from '../../../../src/core/offered-gpus.ts';
import { listAmdCards, readAmdCard } from '../../../../src/dshd/measurement/amd.ts';
import { createTemporaryDirectory } from '../../../fixtures/temporary-directory.ts';

const directory = createTemporaryDirectory();

/** Creates a sysfs with a CPU, and cards at some PCI buses. That at bus 0xc1 is integrated. */
function createSysfs(buses: readonly number[]): string {
  const root = mkdtempSync(`${directory}/sys-`);
  const files = new Map([['kfd/kfd/topology/nodes/0/properties', 'simd_count 0\n']]);
  for (const [at, bus] of buses.entries()) {
    const properties = `simd_count 4\nlocation_id ${bus << 8}\ndomain 0\ndrm_render_minor ${128 + at}\n`;
    const device = `drm/renderD${128 + at}/device`;
    files.set(`kfd/kfd/topology/nodes/${at + 1}/properties`, properties);
    files.set(`${device}/mem_info_vram_total`, `${2 ** 34}\n`);
    files.set(`${device}/mem_info_vram_used`, `${bus}\n`);
    if (bus === 0xc1) files.set(`${device}/hwmon/hwmon3/in1_label`, 'vddnb\n');
  }
  for (const [name, text] of files) {
    mkdirSync(dirname(`${root}/class/${name}`), { recursive: true });
    writeFileSync(`${root}/class/${name}`, text);
  }
  return root;
}

test('cards are numbered in the order of the topology, integrated graphics included', () => {
  const cards = listAmdCards(createSysfs([0x83, 0xc1, 0x03]), () => true);
  expect(cards.map(({ isIntegrated }) => isIntegrated)).toEqual([false, true, false]);
  expect(cards.map(readAmdCard)).toMatchObject([
    { index: 0, id: '0000:83:00.0', usedBytes: 0x83, totalBytes: 2 ** 34 },
    { index: 1, id: '0000:c1:00.0' },
    { index: 2, id: '0000:03:00.0', usedBytes: 0x03 },
  ]);
});

test('the tenth node of the topology follows the ninth', () => {
  const buses = Array.from({ length: 11 }, (_, at) => at + 1);
  const cards = listAmdCards(createSysfs(buses), () => true);
  expect(cards.map((card) => readAmdCard(card).usedBytes)).toEqual(buses);
});

test('a card that cannot be opened has no number', () => {
  const sysfs = createSysfs([0x03, 0x83]);
  expect(listAmdCards(sysfs, (path) => path !== '/dev/dri/renderD128')).toMatchObject([
    { index: 0, address: '0000:83:00.0' },
  ]);
  expect(listAmdCards(sysfs, (path) => path !== '/dev/kfd')).toEqual([]);
});

function toReadings(kind: GpuReading['kind'], ids: readonly string[]): GpuReading[] {
  return ids.map((id) => ({ index: Number(id[1]), id, kind, model: '', isUnusable: false }));
}

const inSlurm = { SLURM_JOB_ID: '7' };

test.each([
  ['n0 n1 a1 i0', undefined, {}, 'n0 n1'],
  ['a1 i0', undefined, {}, 'a1'],
  ['i0', undefined, {}, ''],
  ['n0 a1 i0', 'amd', {}, 'a1'],
  ['n0 a1 i0', 'integrated', {}, 'i0 a1'],
  ['n0 n1 n2', undefined, { CUDA_VISIBLE_DEVICES: '1' }, 'n0 n1 n2'],
  ['n0 n1 n2', undefined, { ...inSlurm, CUDA_VISIBLE_DEVICES: '2,n0' }, 'n0 n2'],
  ['n0 n1', undefined, inSlurm, ''],
  ['a0 a1', undefined, { ...inSlurm, ROCR_VISIBLE_DEVICES: '1' }, 'a1'],
] as const)('of %s, with gpus=%s and %j, a node offers "%s"', (all, choice, variables, offered) => {
  const select = (letter: string): string[] => all.split(' ').filter((id) => id[0] === letter);
  const readings = {
    nvidia: toReadings('nvidia', select('n')),
    amd: toReadings('amd', select('a')),
    integrated: toReadings('amd', select('i')),
  };
  const ids = selectOfferedGpus(readings, choice, variables).map(({ id }) => id);
  expect(ids.join(' ')).toBe(offered);
});
