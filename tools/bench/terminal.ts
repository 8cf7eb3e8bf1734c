/** How soon a key that ends or stops a command gives the prompt back, without dsh and with it. */
import { startBenchLab } from './bench-lab.ts';
import { median } from './statistics.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { see, situations } from '../../test/fixtures/terminal-scenarios.ts';

const OVERHEAD_MS = 100;

export async function benchTerminal(setting: Setting): Promise<readonly Row[]> {
  const lab = await startBenchLab(setting, { hosts: 2, tier: 'loopback' });
  const environment = lab.environment('h1');
  const rows: Row[] = [];
  // The others are not about a key.
  for (const [name, situation] of Object.entries(situations).filter(([each]) => each[0] === '^')) {
    const here: number[] = [];
    const there: number[] = [];
    for (let round = setting.count(5, 1); round > 0; round -= 1) {
      here.push((await see(situation, '', environment)).promptMs!);
      there.push((await see(situation, 'dsh -H h2', environment)).promptMs!);
    }
    const plain = median(here);
    const limit = plain.value + OVERHEAD_MS;
    rows.push(
      makeRow(['terminal', `prompt after ${name}`], median(there), 'ms', {
        goal: { relation: '<=', limit, basis: `without dsh + ${OVERHEAD_MS} ms` },
        peers: { 'without dsh': plain },
      }),
    );
  }
  return rows;
}
