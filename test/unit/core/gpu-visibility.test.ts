/** Tests which GPUs a command sees, with and without a GPU request. */
import { expect, test } from 'vitest';
import { hideTakenGpus, showGrantedGpus } from '../../../src/core/gpu-visibility.ts';
import type { Gpu } from '../../../src/core/gpus.ts';

/** Converts entries such as `used:ben` to the GPUs of a node. */
function toGpus(entries: string, kind: Gpu['kind'] = 'nvidia'): Gpu[] {
  return entries.split(' ').map((entry, index) => {
    const [state, user = ''] = entry.split(':');
    return { index, kind, state, user } as Gpu;
  });
}

function decide(gpus: readonly Gpu[], environment = {}, isDetached = false) {
  return hideTakenGpus({ node: 'h2', gpus, userNames: ['ann', '1000'], environment, isDetached });
}

function findDevices({ variables }: { variables: readonly string[] }): string {
  return variables.find((each) => each.startsWith('CUDA_VISIBLE'))?.split('=')[1] ?? 'unchanged';
}

test.each([
  ['free free', 'unchanged'],
  ['free used:ann', 'unchanged'],
  ['free used:1000', 'unchanged'],
  ['free unusable unresponsive', 'unchanged'],
  ['allocated:ben free free', '1,2'],
  ['allocated:ann free', '1'],
  ['allocated free', '1'],
  ['free shared:ann', '0'],
  ['used:ben used:ann', '1'],
  ['used free', '1'],
  ['used:ann,ben used:ann,? free', '2'],
  ['unresponsive:ben unusable', '1'],
  ['allocated:ben used:ben', '-1'],
])('of the GPUs "%s", a command of ann sees %s', (gpus, devices) => {
  const visibility = decide(toGpus(gpus));
  expect(findDevices(visibility)).toBe(devices);
  expect(visibility.notice?.includes('--gpus') ?? false).toBe(devices === '-1');
});

test.each([
  [{ CUDA_VISIBLE_DEVICES: '0' }, 'unchanged'],
  [{ CUDA_VISIBLE_DEVICES: '' }, 'unchanged'],
  [{ ROCR_VISIBLE_DEVICES: '0' }, '1'],
  [{ NVIDIA_VISIBLE_DEVICES: 'all' }, '1'],
  // dsh has set these for an enclosing command.
  [{ CUDA_VISIBLE_DEVICES: '-1', DSH_VISIBLE_DEVICES: '-1' }, '1'],
  [{ CUDA_VISIBLE_DEVICES: '0', DSH_VISIBLE_DEVICES: 'h3:0' }, '1'],
  [{ CUDA_VISIBLE_DEVICES: '0', DSH_VISIBLE_DEVICES: 'h2:0' }, 'unchanged'],
  [{ DSH_VISIBLE_DEVICES: 'h2:0' }, '1'],
  // The user has changed the value since.
  [{ CUDA_VISIBLE_DEVICES: '0', DSH_VISIBLE_DEVICES: 'h3:0,1' }, 'unchanged'],
])('with GPU 0 taken and the environment %j, a command sees %s', (environment, devices) => {
  expect(findDevices(decide(toGpus('allocated:ben free'), environment))).toBe(devices);
});

test("an enclosing command's selection does not hide the free GPUs of another node", () => {
  const environment = { CUDA_VISIBLE_DEVICES: '-1', DSH_VISIBLE_DEVICES: '-1' };
  expect(findDevices(decide(toGpus('free free'), environment))).toBe('0,1');
});

test('a detached job does not keep the GPU of the job that has submitted it', () => {
  const { variables } = showGrantedGpus('h2', [{ index: 0, kind: 'nvidia', id: 'GPU-0' }]);
  const environment = Object.fromEntries(variables.map((each) => each.split('=')));
  const gpus = toGpus('allocated:ann free');
  expect(findDevices(decide(gpus, environment))).toBe('unchanged');
  expect(findDevices(decide(gpus, environment, true))).toBe('1');
});

test('AMD GPUs are hidden from both ROCR and HIP, unless the user has set either', () => {
  const gpus = toGpus('used:ben free free', 'amd');
  expect(decide(gpus).variables).toEqual([
    'ROCR_VISIBLE_DEVICES=1,2',
    'HIP_VISIBLE_DEVICES=0,1',
    'CUDA_VISIBLE_DEVICES=0,1',
    'DSH_VISIBLE_DEVICES=0,1',
  ]);
  expect(decide(gpus, { HIP_VISIBLE_DEVICES: '0' }).variables).toEqual([]);
});

test.each([
  ["Slurm's numbers for another node", { CUDA_VISIBLE_DEVICES: '3', SLURM_JOB_GPUS: '3' }, '0,1'],
  ['those of a constrained step', { CUDA_VISIBLE_DEVICES: '0', SLURM_GPUS_ON_NODE: '1' }, '0,1'],
  ['no numbers', {}, '0,1'],
  ["the user's own", { CUDA_VISIBLE_DEVICES: '1', SLURM_JOB_GPUS: '0,1' }, 'unchanged'],
  ["dsh's own sbatch", { DSH_SLURM_JOB: '7' }, 'unchanged'],
])("in a Slurm job, a command with %s sees only the job's GPUs", (_, variables, devices) => {
  const environment = { SLURM_JOB_ID: '7', ...variables };
  expect(findDevices(decide(toGpus('free free'), environment))).toBe(devices);
});
