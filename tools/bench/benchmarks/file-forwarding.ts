/**
 * Measures the dispatch latency when the remote node lacks the working directory, so that dsh
 * forwards the caller's files. On the command line, this benchmark is called `files`.
 */
import { mkdirSync } from 'node:fs';
import type { Lab } from '../../lab/cluster.ts';
import { hideDirectoryOn, killAgents, startBenchLab, warmUp } from '../bench-lab.ts';
import { type Statistic, median } from '../statistics.ts';
import { plainSsh } from '../baselines/ssh.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { timeInterleaved } from '../timing.ts';

/**
 * Times `dsh true` with file forwarding, both cold (no agent is running) and warm (the agent
 * already has an ssh connection to the node).
 */
export async function benchFiles(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('files', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  const lab = await startBenchLab(context, { hosts: 2 });
  const [shared, forwarded] = ['shared', 'forwarded'].map((name) => `${context.directory}/${name}`);
  for (const directory of [shared!, forwarded!]) mkdirSync(directory);
  await hideDirectoryOn(lab, ['h2'], forwarded!);
  const cold = await timeColdStart(context, lab, {
    rounds: context.fullOrQuick(10, 2),
    directory: forwarded!,
  });
  await warmUp(lab, 'h1', ['h2']);
  const envArgumentsFor = (directory: string): readonly string[] => [
    '-C',
    directory,
    'dsh',
    '-H',
    'h2',
  ];
  const warm = await timeInterleaved(context, lab, 'h1', {
    commands: {
      forwarded: { argv: ['env', ...envArgumentsFor(forwarded!), 'true'] },
      shared: { argv: ['env', ...envArgumentsFor(shared!), 'true'] },
    },
    rounds: context.fullOrQuick(300, 10),
  });
  return [
    makeRow(['files', 'dsh true, warm, p50'], median(warm.forwarded), 'ms', {
      'dsh, shared filesystem': median(warm.shared),
    }),
    makeRow(['files', 'dsh true, cold, p50'], cold.dsh, 'ms', { ssh: cold.ssh }),
  ];
}

/** Times `true` from h1 to h2 with dsh and with ssh, each time without an agent or a connection. */
async function timeColdStart(
  context: BenchContext,
  lab: Lab,
  { rounds, directory }: { readonly rounds: number; readonly directory: string },
): Promise<{ readonly dsh: Statistic; readonly ssh: Statistic }> {
  const samples = { dsh: [] as number[], ssh: [] as number[] };
  const commands = {
    dsh: { argv: ['dsh', '-H', 'h2', 'true'] },
    ssh: { argv: [...plainSsh(lab), 'h2', 'true'] },
  };
  for (let round = 0; round < rounds; round += 1) {
    await killAgents(lab.host('h1'));
    const times = await timeInterleaved(context, lab, 'h1', { commands, rounds: 1, directory });
    samples.dsh.push(...times.dsh);
    samples.ssh.push(...times.ssh);
  }
  return { dsh: median(samples.dsh), ssh: median(samples.ssh) };
}
