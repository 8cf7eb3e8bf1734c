/** Lists AMD GPUs as ROCm does, from the kernel's KFD topology, and reads their state from sysfs. */
import { openFile } from '../../os/open-file.ts';
import type { GpuReading } from '../../core/gpus.ts';
import { orUndefined } from '../../core/result.ts';
import { listNames, readText } from '../../os/read-files.ts';

/** A GPU that ROCm can use. */
export interface AmdCard {
  /** The card's number in ROCR_VISIBLE_DEVICES. */
  readonly index: number;
  /** The PCI address, such as 0000:62:00.0. */
  readonly address: string;
  /** The path of its device directory in sysfs. */
  readonly device: string;
  readonly isIntegrated: boolean;
}

type Properties = ReadonlyMap<string, number>;

/**
 * Returns the cards in the order of the topology. ROCm does not count one that it cannot open.
 *
 * @param isUsable Tests a device file.
 */
export function listAmdCards(sysfs: string, isUsable: (path: string) => boolean): AmdCard[] {
  const topology = `${sysfs}/class/kfd/kfd/topology/nodes`;
  const toRenderName = (node: Properties): string => `renderD${node.get('drm_render_minor')}`;
  return listNames(topology)
    .toSorted((a, b) => Number(a) - Number(b))
    .map((name) => readProperties(`${topology}/${name}/properties`))
    .filter((node) => node.get('simd_count') && isUsable(`/dev/dri/${toRenderName(node)}`))
    .filter(() => isUsable('/dev/kfd'))
    .map((node, index) => {
      const device = `${sysfs}/class/drm/${toRenderName(node)}/device`;
      return { index, address: formatAddress(node), device, isIntegrated: isIntegrated(device) };
    });
}

/** Returns a card's current state. A partition of a card has no figures of its own. */
export function readAmdCard({ index, address, device }: AmdCard): GpuReading {
  const readNumber = (name: string): number => Number(readText(`${device}/${name}`));
  const totalBytes = readNumber('mem_info_vram_total');
  const busyPercent = readNumber('gpu_busy_percent');
  return {
    index,
    id: address,
    kind: 'amd',
    model: readText(`${device}/product_name`)?.trim() || 'AMD GPU',
    ...(totalBytes >= 0 && { totalBytes, usedBytes: readNumber('mem_info_vram_used') }),
    ...(busyPercent >= 0 && { utilization: busyPercent / 100 }),
    isUnusable: false,
  };
}

function readProperties(path: string): Properties {
  const lines = (readText(path) ?? '').matchAll(/^(\w+) (\d+)$/gm);
  return new Map(lines.map(([, name, value]) => [name!, Number(value)]));
}

/** Returns whether this process may use a device. */
export function canOpen(path: string): boolean {
  using file = orUndefined(() => openFile(path, 'r+'));
  return file !== undefined;
}

function formatAddress(node: Properties): string {
  const location = node.get('location_id') ?? 0;
  const hex = (value: number, width: number): string => value.toString(16).padStart(width, '0');
  const slot = `${hex(location >> 8, 2)}:${hex((location >> 3) & 31, 2)}.${location & 7}`;
  return `${hex(node.get('domain') ?? 0, 4)}:${slot}`;
}

/** Recognizes integrated graphics by their northbridge voltage. Their memory can have any size. */
function isIntegrated(device: string): boolean {
  return listNames(`${device}/hwmon`).some(
    (name) => readText(`${device}/hwmon/${name}/in1_label`)?.trim() === 'vddnb',
  );
}
