/**
 * Measures the CPU time that dsh adds to a command, on the local node and on both nodes together.
 * On the command line, this benchmark is called `usage`.
 */
import { mkdirSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Lab } from '../../lab/cluster.ts';
import { hideDirectoryOn, startBenchLab, warmUp } from '../bench-lab.ts';
import { type Statistic, median } from '../statistics.ts';
import { measureHostUsage } from '../host-usage.ts';
import { startDistcc } from '../baselines/distcc.ts';
import { multiplexedSsh, openMasters } from '../baselines/ssh.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import type { BenchContext } from '../context.ts';
import { timeInterleaved } from '../timing.ts';

const ROUNDS = 5;
const IDLE_MS = 10_000;
/** How many times to measure the cost of starting a command in a simulated host's namespaces. */
const NAMESPACE_ENTRY_SAMPLES = 10;

interface BenchCase {
  readonly name: string;
  /** The number of commands per sample. */
  readonly count: number;
  readonly directory: string;
  /** The command as it runs locally, without dsh or any other tool. */
  readonly direct: readonly string[];
  /** The commands that run `direct` on the remote node, by tool name. */
  readonly tools: Readonly<Record<string, readonly string[]>>;
}

/** CPU milliseconds per command, by tool name. */
type CpuMsByTool = Readonly<Record<string, Statistic>>;

/** Measures `true` and a small compile with dsh, multiplexed ssh and distcc. */
export async function benchCpuOverhead(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('usage', ['root', 'iproute2', 'gcc', 'libc6-dev'])) return [];
  // The quota gives each host a cgroup, which accounts for its CPU time.
  const lab = await startBenchLab(context, { hosts: 2, quotaPercent: 100 });
  const [sharedDirectory, forwardedDirectory] = ['shared', 'forwarded'].map((name) => {
    const directory = `${context.directory}/${name}`;
    mkdirSync(directory);
    writeFileSync(`${directory}/part.h`, 'int part(int);\n');
    writeFileSync(`${directory}/a.c`, '#include <stdio.h>\n#include "part.h"\nint a = 1;\n');
    return directory;
  });
  await hideDirectoryOn(lab, ['h2'], forwardedDirectory!);
  await openMasters(lab, 'h1', ['h2']);
  await warmUp(lab, 'h1', ['h2']);
  const rows: ResultRow[] = [];
  for (const benchCase of await createCases(context, lab, sharedDirectory!, forwardedDirectory!)) {
    rows.push(...(await measureCase(context, lab, benchCase)));
  }
  return rows;
}

async function createCases(
  context: BenchContext,
  lab: Lab,
  sharedDirectory: string,
  forwardedDirectory: string,
): Promise<readonly BenchCase[]> {
  const compile = ['gcc', '-c', 'a.c'];
  const dsh = ['dsh', '-H', 'h2'];
  const ssh = [...multiplexedSsh(lab), 'h2'];
  const hasDistcc = context.hasRequirements('distcc', ['distcc']);
  if (hasDistcc) await startDistcc(lab);
  const assignments = [
    `DISTCC_DIR=${context.directory}`,
    `DISTCC_HOSTS=${lab.host('h2').address}`,
    'DISTCC_FALLBACK=0',
  ];
  const compileCase = { direct: compile, count: context.fullOrQuick(20, 3) };
  return [
    {
      name: 'true',
      count: context.fullOrQuick(100, 10),
      directory: sharedDirectory,
      direct: ['true'],
      tools: { dsh: [...dsh, 'true'], 'ssh, ControlMaster': [...ssh, 'true'] },
    },
    {
      ...compileCase,
      name: 'gcc -c',
      directory: sharedDirectory,
      tools: {
        dsh: [...dsh, ...compile],
        'ssh, ControlMaster': [...ssh, `cd ${sharedDirectory} && ${compile.join(' ')}`],
        ...(hasDistcc && { distcc: ['env', ...assignments, 'distcc', ...compile] }),
      },
    },
    {
      ...compileCase,
      name: 'gcc -c, file forwarding',
      directory: forwardedDirectory,
      tools: { dsh: [...dsh, ...compile] },
    },
  ];
}

async function measureCase(
  context: BenchContext,
  lab: Lab,
  benchCase: BenchCase,
): Promise<readonly ResultRow[]> {
  const { both, local } = await measureUsage(context, lab, benchCase);
  const row = (label: string, { dsh, ...baselines }: CpuMsByTool): ResultRow =>
    makeRow(['usage', `${benchCase.name}: ${label}`], dsh!, 'ms', baselines);
  return [row('added on both nodes', both), row('used on the local node', local)];
}

/**
 * Measures the CPU time per command of each tool: the time added on both nodes together, and the
 * time used on the local node. Interleaves the tools, so that unrelated load affects them equally.
 */
async function measureUsage(
  context: BenchContext,
  lab: Lab,
  { count, directory, direct, tools }: BenchCase,
): Promise<{ readonly both: CpuMsByTool; readonly local: CpuMsByTool }> {
  const idle = await measureHostUsage(lab, () => sleep(context.fullOrQuick(IDLE_MS, 100)));
  // Each sample enters the host's namespaces once, and entering costs as much CPU time as running
  // several commands. Measure that cost, so that it can be subtracted.
  const namespaceEntries = await measureHostUsage(lab, async () => {
    for (let entry = 0; entry < NAMESPACE_ENTRY_SAMPLES; entry += 1) {
      await lab.runFrom('h1', ['true']);
    }
  });
  const namespaceEntryMs = namespaceEntries.cpuMs[0]! / NAMESPACE_ENTRY_SAMPLES;
  const measureTool = async (argv: readonly string[]): Promise<readonly [number, number]> => {
    const plan = { commands: { it: { argv } }, rounds: count, directory };
    const used = await measureHostUsage(lab, () => timeInterleaved(context, lab, 'h1', plan));
    // Subtract the daemons' idle CPU use, which is proportional to the elapsed time.
    const [localCpuMs, remoteCpuMs] = used.cpuMs.map(
      (cpuMs, host) => (cpuMs - (idle.cpuMs[host]! / idle.elapsedMs) * used.elapsedMs) / count,
    );
    return [localCpuMs! - namespaceEntryMs / count, remoteCpuMs!];
  };
  // Run each tool once to fill the caches, and discard the result.
  for (const argv of Object.values(tools)) await measureTool(argv);
  const names = Object.keys(tools);
  const both = new Map<string, number[]>(names.map((name) => [name, []]));
  const local = new Map<string, number[]>(names.map((name) => [name, []]));
  for (let round = context.fullOrQuick(ROUNDS, 1); round > 0; round -= 1) {
    const [directMs] = await measureTool(direct);
    for (const [name, argv] of Object.entries(tools)) {
      const [localMs, remoteMs] = await measureTool(argv);
      local.get(name)!.push(localMs);
      both.get(name)!.push(localMs + remoteMs - directMs);
    }
  }
  const medians = (all: ReadonlyMap<string, readonly number[]>): CpuMsByTool =>
    Object.fromEntries([...all].map(([name, samples]) => [name, median(samples)]));
  return { both: medians(both), local: medians(local) };
}
