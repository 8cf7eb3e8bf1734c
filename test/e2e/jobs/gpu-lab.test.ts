/**
 * Tests what a member of a GPU lab does on the first day. The files in `gpu-lab` share a cluster of
 * two hosts that have nothing in common: the workstation h1 with one GPU, and the server h2 with two.
 */
import { describe } from 'vitest';
import { includeTopics } from '../../fixtures/topics.ts';
import { useGpuLab } from './fixtures/gpu-lab.ts';

describe('in a GPU lab', {
  tags: ['namespaces', 'iproute2', 'openssh-server', 'debian-root'],
}, () => {
  includeTopics(`${import.meta.dirname}/gpu-lab`, useGpuLab());
});
