/**
 * The `scaling` benchmark: what a compile costs the caller as the cluster grows, with dsh-make and
 * with distcc. docs/benchmarks.md describes the method.
 */
import { buildLabRequirements } from '../builds/build-lab.ts';
import type { BenchContext } from '../context.ts';
import type { ResultRow } from '../result-row.ts';
import { type ScalingCluster, startScalingCluster } from '../scaling/cluster.ts';
import { type ScalingSample, summarizeScaling } from '../scaling/results.ts';

/** Starts one cluster of each size, and builds on each of them in every round. */
export async function benchScaling(context: BenchContext): Promise<readonly ResultRow[]> {
  const requirements = [...buildLabRequirements, 'dpkg-dev', 'source:lua5.4'];
  if (!context.hasRequirements('scaling', requirements)) return [];
  const clusters: ScalingCluster[] = [];
  for (const nodeCount of context.isQuick ? [1, 16] : [1, 2, 4, 8, 16]) {
    clusters.push(await startScalingCluster(context, nodeCount));
  }
  const rounds: ScalingSample[][] = [];
  while (rounds.length < (context.rounds ?? context.fullOrQuick(3, 1))) {
    const round: ScalingSample[] = [];
    for (const cluster of clusters) {
      const sample = await cluster.measure();
      const [dsh, distcc] = [sample.dsh, sample.distcc].map(({ cpuMs }) => cpuMs.toFixed(1));
      context.log(`cluster of ${sample.nodeCount}: ${dsh} ms per compile, distcc ${distcc} ms`);
      round.push(sample);
    }
    rounds.push(round);
    context.saveRows?.(summarizeScaling(rounds));
  }
  return summarizeScaling(rounds);
}
