/** What it costs if a node has none of the caller's files, and they travel. */
import { mkdirSync } from 'node:fs';
import { hideOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { timeFirst } from '../cold.ts';
import { median } from '../statistics.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';
import { timeInTurn } from '../timing.ts';

const MORE_THAN_SHARED_MS = 1;
const FIRST_MS = 1_000;

export async function benchFiles(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('files', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  const lab = await startBenchLab(setting, { hosts: 2 });
  const [shared, own] = ['shared', 'own'].map((name) => `${setting.directory}/${name}`);
  for (const directory of [shared!, own!]) mkdirSync(directory);
  await hideOn(lab, ['h2'], own!);
  const first = await timeFirst(setting, lab, {
    rounds: setting.count(10, 2),
    directory: own!,
  });
  await warmUp(lab, 'h1', ['h2']);
  const there = (directory: string): readonly string[] => ['-C', directory, 'dsh', '-H', 'h2'];
  const warm = await timeInTurn(setting, lab, 'h1', {
    commands: {
      own: { words: ['env', ...there(own!), 'true'] },
      shared: { words: ['env', ...there(shared!), 'true'] },
    },
    rounds: setting.count(300, 10),
  });
  const inShared = median(warm.shared);
  const limit = inShared.value + MORE_THAN_SHARED_MS;
  const basis = `a shared directory + ${MORE_THAN_SHARED_MS} ms`;
  return [
    makeRow(['files', 'dsh true, p50'], median(warm.own), 'ms', {
      goal: { relation: '<=', limit, basis },
      peers: { 'in a shared directory': inShared },
    }),
    makeRow(['files', 'the first command on a node'], first.dsh, 'ms', {
      goal: { relation: '<=', limit: FIRST_MS },
      peers: { ssh: first.ssh },
    }),
  ];
}
