/** What it costs that a command sees the caller's programs and files, and not those of its node. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { hideOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { median } from '../statistics.ts';
import { type Goal, makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';
import { timeInTurn } from '../timing.ts';

const FILES = 10_000;
const FILES_IN_DIRECTORY = 100;
const MOST_OF_SYSTEM = 1.05;
const MOST_OF_SEARCH = 2;

const programs = {
  'gcc -c a.c': ['gcc', '-c', 'a.c'],
  'python3 with three imports': ['python3', '-c', 'import json, asyncio, http.client'],
};

export async function benchView(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('view', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  const lab = await startBenchLab(setting, { hosts: 2 });
  const directory = `${setting.directory}/own`;
  mkdirSync(directory);
  // Something differs, so a command on h2 sees all of h1's files by way of the network.
  await hideOn(lab, ['h2'], directory);
  await warmUp(lab, 'h1', ['h2']);
  writeFileSync(
    `${directory}/a.c`,
    '#include <stdio.h>\nint main(void) { return puts("a") < 0; }\n',
  );
  makeFiles(`${directory}/many`);

  const rows: Row[] = [];
  const there = ['env', '-C', directory, 'dsh', '-H', 'h2'];
  for (const [name, words] of Object.entries(programs)) {
    const times = await timeInTurn(setting, lab, 'h1', {
      commands: {
        caller: { words: [...there, ...words] },
        node: { words: [...there, '--node-system', ...words] },
      },
      rounds: setting.count(40, 3),
    });
    const own = median(times.node);
    rows.push(
      makeRow(['view', name], median(times.caller), 'ms', {
        goal: atMost(own.value * MOST_OF_SYSTEM, "the node's own programs, and 5 %"),
        peers: { "with the node's own programs": own },
      }),
    );
  }
  const search = ['grep', '-r', 'needle', `${directory}/many`];
  const times = await timeInTurn(setting, lab, 'h1', {
    commands: { there: { words: [...there, ...search] }, here: { words: search } },
    rounds: setting.count(20, 3),
  });
  const here = median(times.here);
  return [
    ...rows,
    makeRow(['view', `grep -r in ${FILES} files, again`], median(times.there), 'ms', {
      goal: atMost(here.value * MOST_OF_SEARCH, 'twice as long as here'),
      peers: { here },
    }),
  ];
}

function atMost(limit: number, basis: string): Goal {
  return { relation: '<=', limit, basis };
}

function makeFiles(directory: string): void {
  for (let number = 0; number < FILES; number += 1) {
    const folder = `${directory}/${Math.floor(number / FILES_IN_DIRECTORY)}`;
    if (number % FILES_IN_DIRECTORY === 0) mkdirSync(folder, { recursive: true });
    writeFileSync(`${folder}/${number}`, number === 0 ? 'needle\n' : `hay ${number}\n`.repeat(50));
  }
}
