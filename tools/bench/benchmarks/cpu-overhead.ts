/** The CPU time that dsh adds to a command, on the caller's machine and on the other one. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '../../lab/cluster.ts';
import { hideOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { type Figure, median } from '../statistics.ts';
import { observe } from '../host-usage.ts';
import { startCompilers } from '../baselines/compilers.ts';
import { multiplexedSsh, openMasters } from '../baselines/ssh.ts';
import { makeRow, type Row } from '../result-row.ts';
import type { Setting } from '../context.ts';
import { timeInTurn } from '../timing.ts';

const BOTH_MS = 6;
const FIRST_MS = 2;
const ROUNDS = 5;
const IDLE_MS = 10_000;
const ENTRIES = 10;

interface Case {
  readonly name: string;
  /** How many commands make a sample. */
  readonly count: number;
  readonly directory: string;
  /** What runs without dsh, and what runs it on the other host, by the name of the tool. */
  readonly direct: readonly string[];
  readonly tools: Readonly<Record<string, readonly string[]>>;
}

/** Milliseconds for each command, by the name of the tool. */
type Usage = Readonly<Record<string, Figure>>;

export async function benchUsage(setting: Setting): Promise<readonly Row[]> {
  if (!setting.has('usage', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  // Hosts with a quota have their CPU time counted.
  const lab = await startBenchLab(setting, { hosts: 2, quotaPercent: 100 });
  const [shared, own] = ['shared', 'own'].map((name) => {
    const directory = `${setting.directory}/${name}`;
    mkdirSync(directory);
    writeFileSync(`${directory}/part.h`, 'int part(int);\n');
    writeFileSync(`${directory}/a.c`, '#include <stdio.h>\n#include "part.h"\nint a = 1;\n');
    return directory;
  });
  await hideOn(lab, ['h2'], own!);
  await openMasters(lab, 'h1', ['h2']);
  await warmUp(lab, 'h1', ['h2']);
  const rows: Row[] = [];
  for (const each of await makeCases(setting, lab, shared!, own!)) {
    rows.push(...(await measureCase(setting, lab, each)));
  }
  return rows;
}

async function makeCases(
  setting: Setting,
  lab: Lab,
  shared: string,
  own: string,
): Promise<readonly Case[]> {
  const compile = ['gcc', '-c', 'a.c'];
  const dsh = ['dsh', '-H', 'h2'];
  const ssh = [...multiplexedSsh(lab), 'h2'];
  const [distcc] = await startCompilers(setting, { lab, nodes: ['h2'], jobCounts: [1] }, [
    'distcc',
  ]);
  const { environment = {} } = distcc?.ways[0] ?? {};
  const assignments = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
  const few = { direct: compile, count: setting.count(20, 3) };
  return [
    {
      name: 'true',
      count: setting.count(100, 10),
      directory: shared,
      direct: ['true'],
      tools: { dsh: [...dsh, 'true'], 'ssh, ControlMaster': [...ssh, 'true'] },
    },
    {
      ...few,
      name: 'gcc -c',
      directory: shared,
      tools: {
        dsh: [...dsh, ...compile],
        'ssh, ControlMaster': [...ssh, `cd ${shared} && ${compile.join(' ')}`],
        ...(distcc && { distcc: ['env', ...assignments, 'distcc', ...compile] }),
      },
    },
    {
      ...few,
      name: 'gcc -c, files travel',
      directory: own,
      tools: { dsh: [...dsh, ...compile] },
    },
  ];
}

async function measureCase(setting: Setting, lab: Lab, each: Case): Promise<readonly Row[]> {
  const { both, first } = await measureUsage(setting, lab, each);
  const row = (what: string, { dsh, ...peers }: Usage, limit: number): Row =>
    makeRow(['usage', `${each.name}: ${what}`], dsh!, 'ms', {
      goal: { relation: '<=', limit },
      peers,
    });
  return [
    row('added on both machines together', both, BOTH_MS),
    row("on the caller's machine", first, FIRST_MS),
  ];
}

/** The tools take turns, so that all of them run on a machine that is as busy. */
async function measureUsage(
  setting: Setting,
  lab: Lab,
  { count, directory, direct, tools }: Case,
): Promise<{ readonly both: Usage; readonly first: Usage }> {
  const idle = await observe(lab, () => sleep(setting.count(IDLE_MS, 100)));
  // To enter the host costs as much as some commands, but happens only once for all of a sample.
  const entries = await observe(lab, async () => {
    for (let entry = 0; entry < ENTRIES; entry += 1) await lab.runFrom('h1', ['true']);
  });
  const entryMs = entries.cpuMs[0]! / ENTRIES;
  const measureTool = async (words: readonly string[]): Promise<readonly [number, number]> => {
    const plan = { commands: { it: { words } }, rounds: count, directory };
    const used = await observe(lab, () => timeInTurn(setting, lab, 'h1', plan));
    // The daemons use a little all the time, and more of it while a command takes longer.
    const [first, second] = used.cpuMs.map(
      (cpuMs, host) => (cpuMs - (idle.cpuMs[host]! / idle.ms) * used.ms) / count,
    );
    return [first! - entryMs / count, second!];
  };
  // The first run on a node prepares what later ones use.
  for (const words of Object.values(tools)) await measureTool(words);
  const names = Object.keys(tools);
  const both = new Map<string, number[]>(names.map((name) => [name, []]));
  const first = new Map<string, number[]>(names.map((name) => [name, []]));
  for (let round = setting.count(ROUNDS, 1); round > 0; round -= 1) {
    const [directMs] = await measureTool(direct);
    for (const [name, words] of Object.entries(tools)) {
      const [here, there] = await measureTool(words);
      first.get(name)!.push(here);
      both.get(name)!.push(here + there - directMs);
    }
  }
  const medians = (all: ReadonlyMap<string, readonly number[]>): Usage =>
    Object.fromEntries([...all].map(([name, samples]) => [name, median(samples)]));
  return { both: medians(both), first: medians(first) };
}
