/** Why a request waits, as users read it. */
import type { Context } from '../daemon-state.ts';
import { type Gpu, spareBytes } from '../gpus.ts';
import { countText, formatDuration, formatSize } from '../text/quantity.ts';
import { sizedGpusOf } from './free-resources.ts';
import type { Need } from './resource-request.ts';

const NODES_MAX = 3;
const HOLDERS_MAX = 64;

/** `2 GPUs of 40G`, `8G of a GPU`, `16 CPUs and 64G of memory`, or just `a CPU`. */
export function describeNeed({ cpus, memoryBytes, gpus, gpuMemoryBytes, isPart }: Need): string {
  const of = gpuMemoryBytes > 0 ? ` of ${formatSize(gpuMemoryBytes)}` : '';
  const gpu = isPart ? `${formatSize(gpuMemoryBytes)} of a GPU` : `${countText(gpus, 'GPU')}${of}`;
  const parts = [
    ...(gpus > 0 ? [gpu] : []),
    ...(cpus > 1 ? [`${cpus} CPUs`] : []),
    ...(memoryBytes > 0 ? [`${formatSize(memoryBytes)} of memory`] : []),
  ];
  return parts.length === 0 ? 'a CPU' : parts.join(' and ');
}

/** @param ahead how many requests of this node came first. */
export function describeWait(need: Need, ahead: number, places: string): string {
  const line = ahead === 0 ? '' : `, behind ${countText(ahead, 'other request')} from this machine`;
  return `${describeNeed(need)}${need.gpus === 0 ? '' : line}${places}`;
}

/** What is free of the GPUs of these nodes. */
export function describePlaces({ state }: Context, slots: readonly number[], need: Need): string {
  if (slots.length === 0) return ': no node has that now';
  const free = slots.flatMap((slot) => {
    const { name } = state.roster.nodes[slot]!;
    const gpus = sizedGpusOf(state, slot);
    if (gpus.length === 0) return [];
    if (gpus.some((gpu) => gpu.state === 'silent')) return `the driver does not answer at ${name}`;
    if (need.isPart) return `${formatSize(Math.max(...gpus.map(spareBytes)))} free at ${name}`;
    return `${gpus.filter((gpu) => gpu.state === 'free').length} of ${gpus.length} free at ${name}`;
  });
  return free.length === 0 ? '' : `: ${shorten(free, NODES_MAX).join(', ')}`;
}

/** Who has what is needed on these nodes, and since when: a line for each GPU or job. */
export function listHolders(
  { state, nowMs }: Context,
  slots: readonly number[],
  need: Need,
): readonly string[] {
  const names = slots.map((slot) => state.roster.nodes[slot]!.name);
  if (need.gpus > 0) {
    const gpus = slots.flatMap((slot, at) =>
      sizedGpusOf(state, slot).map((gpu) => `${names[at]}:${gpu.index} ${describeGpu(gpu)}`),
    );
    return shorten(gpus, HOLDERS_MAX);
  }
  const jobs = [...state.register.running.values()]
    .filter(({ node }) => names.includes(node))
    .map(({ label, cpus, node, startedMs = nowMs }) => {
      const span = formatDuration(nowMs - startedMs);
      return `${label.user} has had ${countText(cpus, 'CPU')} of ${node} for ${span}: ${label.command}`;
    });
  return [...shorten(jobs, HOLDERS_MAX), 'dshctl jobs --all adds the jobs of other machines'];
}

function describeGpu(gpu: Gpu): string {
  const by = gpu.user === '' ? '' : ` by ${gpu.user}`;
  const held = `has been ${gpu.state}${by} for ${formatDuration(gpu.heldSeconds * 1000)}`;
  const spare = `${formatSize(spareBytes(gpu))} of ${formatSize(gpu.totalBytes)} are left`;
  return {
    free: `is free; ${spare}`,
    taken: held,
    shared: `${held}; ${spare}`,
    used: `is used${by} without dsh; ${spare}`,
    unusable: 'is divided, or needs a reset',
    silent: 'has a driver that does not answer',
  }[gpu.state];
}

function shorten(texts: readonly string[], most: number): readonly string[] {
  return texts.length > most ? [...texts.slice(0, most), '...'] : texts;
}
