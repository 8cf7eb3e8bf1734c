/** The same cluster with UDP, and where only ssh passes. */
import { type NetnsLab, onlySsh } from '../lab/netns.ts';
import { waitUntil } from '../lab/wait.ts';
import { runOn, startBenchLab, warmUp } from './bench-lab.ts';
import { median } from './statistics.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { timeInTurn } from './timing.ts';

const NODES = 8;
const COMMANDS = 64;

type Samples = Record<'named' | 'chosen' | 'most', number[]>;

export async function benchTunnels(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('tunnels', ['root', 'iproute2', 'nftables'])) return [];
  const lab = (await startBenchLab(setting, { hosts: NODES + 1 })) as NetnsLab;
  await warmUp(
    lab,
    'h1',
    lab.hosts.map(({ name }) => name),
  );
  const [cold, udp, ssh] = [noSamples(), noSamples(), noSamples()];
  await measure(setting, lab, 'udp', cold);
  for (let round = setting.count(3, 1); round > 0; round -= 1) {
    await measure(setting, lab, 'ssh', ssh);
    await measure(setting, lab, 'udp', udp);
  }
  const row = (what: string, key: keyof Samples, unit: string): Row =>
    makeRow(['tunnels', what], median(ssh[key]), unit, {
      goal: { relation: '<=', limit: 1.05 * median(udp[key]).value, basis: 'UDP, and 5 %' },
      peers: { UDP: median(udp[key]) },
    });
  return [
    row('dsh true on a named node, p50', 'named', 'ms'),
    row('dsh true on the best node, p50', 'chosen', 'ms'),
    row(`of ${COMMANDS} commands at once, on the fullest of ${NODES} nodes`, 'most', ''),
  ];
}

function noSamples(): Samples {
  return { named: [], chosen: [], most: [] };
}

async function measure(
  setting: Setting,
  lab: NetnsLab,
  route: string,
  samples: Samples,
): Promise<void> {
  for (const host of lab.hosts) await host.filter(route === 'ssh' ? onlySsh : '');
  await waitUntil(`all packets to go by ${route}`, async () => {
    const status = await runOn(lab, 'h1', ['dshctl', 'status']);
    return status.match(new RegExp(` ok .* ${route} `, 'g'))?.length === NODES;
  });
  const { named, chosen } = await timeInTurn(setting, lab, 'h1', {
    commands: {
      named: { words: ['dsh', '-H', 'h2', 'true'] },
      chosen: { words: ['dsh', '-x', 'h1', 'true'] },
    },
    rounds: setting.count(200, 10),
  });
  samples.named.push(...named);
  samples.chosen.push(...chosen);
  const burst = `seq ${COMMANDS} | xargs -P0 -I{} dsh -x h1 sh -c 'hostname; sleep 2' | sort | uniq -c | sort -rn`;
  samples.most.push(Number.parseInt(await runOn(lab, 'h1', ['sh', '-c', burst]), 10));
}
