/** How much crosses the network if the node has the files already: of its own, or since yesterday. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, writeFileSync } from 'node:fs';
import type { Lab } from '../lab/cluster.ts';
import { endTrees } from '../lab/process-table.ts';
import { findAgents, hideOn, runOn, startBenchLab, warmUp } from './bench-lab.ts';
import { single } from './statistics.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';

const COMPILE_MB = 1;
const SECOND_DAY_PERCENT = 1;
/** Many small modules, and some large libraries of which programs read parts. */
const MODULES = 15_000;
const MODULE_BYTES = 10_000;
const LIBRARIES = 30;
const LIBRARY_BYTES = 62_000_000;
const PARTS = 20;
const FILES_IN_DIRECTORY = 50;

export async function benchOnce(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('once', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  const lab = await startBenchLab(setting, { hosts: 2 });
  const [directory, kept] = ['own', 'kept'].map((name) => `${setting.directory}/${name}`);
  for (const each of [directory!, kept!]) mkdirSync(each);
  // h2 is a machine that has never seen these files, and it keeps nothing between two runs.
  await hideOn(lab, ['h2'], directory!);
  await runOn(lab, 'h2', ['mount', '--bind', kept!, '/var/tmp']);

  const compile = `echo '#include <stdio.h>' >a.c; dsh -H h2 gcc -c a.c`;
  const own = await countNew(lab, directory!, compile);
  await hideOn(lab, ['h2'], '/usr/lib/gcc');
  const without = await countNew(lab, directory!, compile);

  const modules = setting.count(MODULES, MODULES / 100);
  const libraries = setting.count(LIBRARIES, 1);
  setting.say(`an environment with ${modules} modules and ${libraries} libraries`);
  const size = modules * MODULE_BYTES + libraries * LIBRARY_BYTES;
  makeFiles(`${directory}/modules`, modules, MODULE_BYTES);
  makeFiles(`${directory}/libraries`, libraries, LIBRARY_BYTES);
  const use = `dsh -H h2 bash -c '${useEnvironment}'`;
  const first = await countNew(lab, directory!, use);
  const second = await countNew(lab, directory!, use);
  return [
    makeRow(
      ['once', 'the first gcc -c on a node with the same distribution'],
      single(own / 1e6),
      'MB',
      {
        goal: { relation: '<=', limit: COMPILE_MB },
        peers: { 'without a compiler there': single(without / 1e6) },
      },
    ),
    makeRow(
      ['once', `an environment of ${(size / 1e9).toFixed(1)} GB, used again`],
      single((100 * second) / size),
      '%',
      {
        goal: { relation: '<=', limit: SECOND_DAY_PERCENT },
        peers: { 'the first time': single((100 * first) / size) },
      },
    ),
  ];
}

/** The bytes that h2 receives while a line runs on h1, whose agent and view are new. */
async function countNew(lab: Lab, directory: string, line: string): Promise<number> {
  await endTrees(findAgents(lab.host('h1')));
  await warmUp(lab, 'h1', ['h2']);
  const before = await countReceived(lab);
  await runOn(lab, 'h1', ['bash', '-c', line], { directory, deadlineMs: 600_000 });
  return (await countReceived(lab)) - before;
}

async function countReceived(lab: Lab): Promise<number> {
  const devices = await runOn(lab, 'h2', ['cat', '/proc/net/dev']);
  const counts = [...devices.matchAll(/^ *(?!lo:)\S+: *(\d+)/gm)];
  return counts.reduce((sum, [, bytes]) => sum + Number(bytes), 0);
}

function makeFiles(directory: string, count: number, bytes: number): void {
  for (let number = 0; number < count; number += 1) {
    const folder = `${directory}/${Math.floor(number / FILES_IN_DIRECTORY)}`;
    mkdirSync(folder, { recursive: true });
    writeFileSync(`${folder}/${number}`, randomBytes(bytes));
  }
}

/** In another order each time. */
const useEnvironment = `find modules -type f | shuf | xargs cat | wc -c >/dev/null
  for file in $(find libraries -type f | shuf); do for part in $(seq ${PARTS} | shuf); do
    dd if=$file bs=64K skip=$((part * 40)) count=1 status=none; done; done | wc -c >/dev/null`;
