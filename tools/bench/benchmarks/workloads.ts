/**
 * The `workloads` benchmark: how fast programs run on the remote filesystem (the FUSE mount of file
 * forwarding) once its caches are warm.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { hideDirectoryOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { median } from '../statistics.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { timeInterleaved } from '../timing.ts';

const FILE_COUNT = 10_000;
const FILES_PER_DIRECTORY = 100;

const programs = {
  'gcc -c a.c': ['gcc', '-c', 'a.c'],
  'python3 with three imports': ['python3', '-c', 'import json, asyncio, http.client'],
};

/**
 * Times gcc and Python on the remote filesystem. Their baseline is `dsh --node-system`, which uses
 * the remote node's own system directories. Also times a recursive grep, whose baseline is local
 * execution.
 */
export async function benchWorkloads(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('workloads', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  const lab = await startBenchLab(context, { hosts: 2 });
  const directory = `${context.directory}/forwarded`;
  mkdirSync(directory);
  // Because h2 does not share this directory, commands on h2 see all of h1's files through file
  // forwarding.
  await hideDirectoryOn(lab, ['h2'], directory);
  await warmUp(lab, 'h1', ['h2']);
  writeFileSync(
    `${directory}/a.c`,
    '#include <stdio.h>\nint main(void) { return puts("a") < 0; }\n',
  );
  createFiles(`${directory}/many`);

  const rows: ResultRow[] = [];
  const dsh = ['env', '-C', directory, 'dsh', '-H', 'h2'];
  for (const [name, argv] of Object.entries(programs)) {
    const times = await timeInterleaved(context, lab, 'h1', {
      commands: {
        forwarded: { argv: [...dsh, ...argv] },
        nodeSystem: { argv: [...dsh, '--node-system', ...argv] },
      },
      rounds: context.fullOrQuick(40, 3),
    });
    rows.push(
      makeRow(['workloads', name], median(times.forwarded), 'ms', {
        'dsh --node-system': median(times.nodeSystem),
      }),
    );
  }
  const search = ['grep', '-r', 'needle', `${directory}/many`];
  const times = await timeInterleaved(context, lab, 'h1', {
    commands: { remote: { argv: [...dsh, ...search] }, local: { argv: search } },
    rounds: context.fullOrQuick(20, 3),
  });
  return [
    ...rows,
    makeRow(['workloads', `grep -r in ${FILE_COUNT} files`], median(times.remote), 'ms', {
      'local execution': median(times.local),
    }),
  ];
}

function createFiles(directory: string): void {
  for (let number = 0; number < FILE_COUNT; number += 1) {
    const subdirectory = `${directory}/${Math.floor(number / FILES_PER_DIRECTORY)}`;
    if (number % FILES_PER_DIRECTORY === 0) mkdirSync(subdirectory, { recursive: true });
    writeFileSync(
      `${subdirectory}/${number}`,
      number === 0 ? 'needle\n' : `hay ${number}\n`.repeat(50),
    );
  }
}
