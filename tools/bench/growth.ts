/**
 * How many machines one caller can keep busy. They are all on this one, so nothing compiles: a process that
 * sleeps stands for a compiler that computes as long. The nodes' load figures are simulated to match; make,
 * dsh and ssh are real.
 */
import { writeFileSync } from 'node:fs';
import type { Lab } from '../lab/cluster.ts';
import { procfsFiles, writeProcfs } from '../lab/procfs.ts';
import { startBenchLab, warmUp } from './bench-lab.ts';
import { DSH_MAKE } from './build-comparison.ts';
import { single } from './statistics.ts';
import { observe } from './host-usage.ts';
import { makeRow, type Row } from './result-row.ts';
import type { Setting } from './context.ts';
import { timeInTurn } from './timing.ts';

const NODES = [2, 4, 8, 16, 32];
const COMPILE_SECONDS = [0.3, 2];
/** Each number of nodes is measured for about so long. */
const SPAN_SECONDS = 15;

export async function benchGrowth(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('growth', ['root', 'iproute2', 'make'])) return [];
  const counts = setting.isQuick ? NODES.slice(0, 2) : NODES;
  const most = counts.at(-1)!;
  // Each host has one CPU, which nobody else uses. The real /proc is that of this machine.
  const procfs = (host: string): string => `${setting.directory}/${host}.proc`;
  for (let number = 1; number <= most + 1; number += 1) writeProcfs(procfs(`h${number}`));
  const lab = await startBenchLab(setting, { hosts: most + 1, quotaPercent: 100, procfs });
  const nodes = lab.hosts.map(({ name }) => name).filter((name) => name !== 'h1');
  await warmUp(lab, 'h1', nodes);
  writeFileSync(`${setting.directory}/compile`, standIn(setting.directory), { mode: 0o755 });
  const rows: Row[] = [];
  for (const seconds of COMPILE_SECONDS) {
    const runs: Run[] = [];
    for (const count of counts) {
      runs.push(await runCompiles(setting, lab, { seconds, nodes: nodes.slice(0, count) }));
    }
    rows.push(...describeRuns(seconds, runs));
  }
  return rows;
}

export interface Run {
  readonly nodes: number;
  /** CPUs of the nodes, on average. */
  readonly busy: number;
  /** CPU time of the caller for each compile. */
  readonly callerMs: number;
}

/** `tools/bench/picture.ts` reads the names. */
export function describeRuns(seconds: number, runs: readonly Run[]): readonly Row[] {
  const { nodes, busy, callerMs } = runs.at(-1)!;
  const what = `compiles of ${seconds} s`;
  const peers = runs.slice(0, -1).map((run) => [`${run.nodes} nodes`, single(run.busy)]);
  return [
    makeRow(['growth', `${what}: CPUs that work, ${nodes} nodes`], single(busy), 'CPUs', {
      peers: Object.fromEntries(peers),
    }),
    makeRow(['growth', `${what}: the caller's CPU time for each`], single(callerMs), 'ms'),
    makeRow(
      ['growth', `${what}: so one CPU there is enough for`],
      single((1_000 * seconds) / callerMs),
      'CPUs',
    ),
  ];
}

async function runCompiles(
  setting: Setting,
  lab: Lab,
  { seconds, nodes }: { readonly seconds: number; readonly nodes: readonly string[] },
): Promise<Run> {
  const span = setting.count(SPAN_SECONDS, 2 * seconds);
  const compiles = nodes.length * Math.ceil(span / seconds);
  writeFileSync(`${setting.directory}/Makefile`, makefile(seconds, compiles, nodes));
  const words = [DSH_MAKE, '-s', `-j${2 * nodes.length}`];
  const { result, cpuMs } = await observe(lab, () =>
    timeInTurn(setting, lab, 'h1', {
      commands: { build: { words } },
      rounds: 1,
      directory: setting.directory,
    }),
  );
  const busy = (1_000 * compiles * seconds) / result.build[0]!;
  const callerMs = cpuMs[0]! / compiles;
  setting.say(
    `${nodes.length} nodes, ${compiles} compiles of ${seconds} s: ${busy.toFixed(1)} CPUs work, ` +
      `${callerMs.toFixed(2)} ms of the caller for each`,
  );
  return { nodes: nodes.length, busy, callerMs };
}

/**
 * `compile SECONDS`: sleeps so long. Meanwhile, its node's daemon sees a process that runs. A node gets one more than it has
 * CPUs, and that one waits for its turn.
 */
function standIn(directory: string): string {
  // All texts are as long, so the daemon reads each of them whole.
  const write = (runnable: number): string =>
    `echo '${procfsFiles({ runnable }).loadavg!.trim()}' 1<>"$loadavg"`;
  return [
    '#!/bin/sh',
    'read -r host </proc/sys/kernel/hostname',
    `loadavg=${directory}/$host.proc/loadavg`,
    `exec 9>${directory}/$host.cpu`,
    `flock -n 9 || { ${write(2)}; flock 9; }`,
    write(1),
    'sleep "$1"',
    write(0),
    '',
  ].join('\n');
}

/**
 * For each compile there is a short line as well, as in most Makefiles. dsh-make would keep the other one here, too, as it needs no CPU
 * time. So that one has a shell of its own.
 */
function makefile(seconds: number, compiles: number, nodes: readonly string[]): string {
  return [
    `objects := $(shell seq ${compiles})`,
    'all: $(objects)',
    '$(objects): %: %.d',
    `\t./compile ${seconds}`,
    '%.d:',
    '\techo CC $*; test -d .',
    '$(objects): private override SHELL := dsh',
    `$(objects): private override .SHELLFLAGS := --wait -H ${nodes.join(',')} sh -c`,
    '',
  ].join('\n');
}
