/** The first command of the day: no agent runs, and no connection is open. */
import type { Lab } from '../lab/cluster.ts';
import { endTrees } from '../lab/process-table.ts';
import { findAgents, startBenchLab } from './bench-lab.ts';
import { type Figure, median, scale } from './statistics.ts';
import { plainSsh } from './baselines/ssh.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { timeInTurn } from './timing.ts';

const OVERHEAD_MS = 100;

export async function benchCold(setting: Setting): Promise<readonly Row[]> {
  const lab = await startBenchLab(setting, { hosts: 2 });
  const { dsh, ssh } = await timeFirst(setting, lab, { rounds: setting.count(20, 2) });
  const limit = ssh.value + OVERHEAD_MS;
  return [
    makeRow(['cold', 'first dsh true, p50'], dsh, 'ms', {
      goal: { relation: '<=', limit, basis: `ssh + ${OVERHEAD_MS} ms` },
      peers: { ssh },
    }),
    makeRow(
      ['cold', 'of which is not the connection'],
      scale(dsh, (ms) => ms - ssh.value),
      'ms',
    ),
  ];
}

/** Commands from h1 to h2 without an agent, a connection or anything known of the node. */
export async function timeFirst(
  setting: Setting,
  lab: Lab,
  { rounds, directory }: { readonly rounds: number; readonly directory?: string },
): Promise<{ readonly dsh: Figure; readonly ssh: Figure }> {
  const taken = { dsh: [] as number[], ssh: [] as number[] };
  const commands = {
    dsh: { words: ['dsh', '-H', 'h2', 'true'] },
    ssh: { words: [...plainSsh(lab), 'h2', 'true'] },
  };
  for (let round = 0; round < rounds; round += 1) {
    // This also ends the agent's ssh, and with it the runner on the other node.
    await endTrees(findAgents(lab.host('h1')));
    const times = await timeInTurn(setting, lab, 'h1', { commands, rounds: 1, directory });
    taken.dsh.push(...times.dsh);
    taken.ssh.push(...times.ssh);
  }
  return { dsh: median(taken.dsh), ssh: median(taken.ssh) };
}
