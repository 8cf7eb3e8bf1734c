/** Measures what a build of equal compiles costs the caller, h1, and which processes use its CPU. */
import { readHostUsage } from '../../lab/cpu-quota.ts';
import { readArguments } from '../../lab/process-table.ts';
import type { BuildLab } from '../builds/build-lab.ts';
import { measureHostUsage } from '../host-usage.ts';
import { readThreadUsage, type ThreadUsage } from '../process-usage.ts';

/** The command lines of the processes that outlive a build. The first match counts. */
const servicePatterns = [
  ['ssh', /^(\S*\/)?ssh/],
  ['agent', / --agent /],
  ['file servers', /dsh-files serve/],
  ['transports', /dsh-transport/],
  ['daemon', /dshd/],
  ['other processes', /^/],
] as const;

type Service = (typeof servicePatterns)[number][0];
type ServiceThread = ThreadUsage & { readonly service: Service };

/** A group of the caller's processes. */
export type Role = Service | 'make and its children';

/** The measurements of one build, each divided by the number of compiles. */
export interface CompileCost {
  /** The caller's CPU time. */
  readonly cpuMs: number;
  readonly cpuMsByRole: Readonly<Record<Role, number>>;
  /** The voluntary context switches on the caller. */
  readonly wakeUps: number;
  /** The traffic on the caller's link, in both directions. */
  readonly linkKilobytes: number;
  /** The CPU time of the nodes' short-lived processes. */
  readonly compilerMs: number;
  /** Each node's part of `compilerMs`. */
  readonly compilerMsByNode: readonly number[];
}

/** Runs its arguments, and prints the wake-ups of their process tree, which /proc does not keep. */
const COUNT_WAKE_UPS = `python3 -IS -c 'import os, sys
_, status, usage = os.wait4(os.posix_spawnp("env", ["env"] + sys.argv[1:], os.environ), 0)
print(usage.ru_nvcsw)
sys.exit(status != 0)'`;

/**
 * Runs a silent command that makes `count` compiles. The processes that outlive it on the caller
 * belong to dsh, so they count only with `isDsh`.
 */
export async function measureCompiles(
  { lab, run }: BuildLab,
  {
    command,
    count,
    isDsh,
  }: { readonly command: string; readonly count: number; readonly isDsh: boolean },
): Promise<CompileCost> {
  const readAllThreads = () => lab.hosts.map(({ name }) => readThreads(lab.directory, name));
  const threadsBefore = readAllThreads();
  const linkBefore = lab.host('h1').countLinkBytes();
  const usage = await measureHostUsage(lab, () => run(`${COUNT_WAKE_UPS} ${command}`));
  const link = lab.host('h1').countLinkBytes();
  const threads = readAllThreads().map((after, host) => subtract(after, threadsBefore[host]!));
  const toCpuMs = (list: readonly ServiceThread[]) => sum(list.map(({ cpuMs }) => cpuMs)) / count;
  const [makeMs, ...compilerMsByNode] = usage.cpuMs.map(
    (totalMs, host) => totalMs / count - toCpuMs(threads[host]!),
  );
  const counted = isDsh ? threads[0]! : [];
  const cpuMsByService = Object.fromEntries(
    servicePatterns.map(([name]) => [
      name,
      toCpuMs(counted.filter(({ service }) => service === name)),
    ]),
  ) as Record<Service, number>;
  return {
    cpuMs: makeMs! + toCpuMs(counted),
    cpuMsByRole: { 'make and its children': makeMs!, ...cpuMsByService },
    wakeUps: (Number(usage.result) + sum(counted.map(({ wakeUps }) => wakeUps))) / count,
    linkKilobytes: (link.up - linkBefore.up + link.down - linkBefore.down) / 1_000 / count,
    compilerMs: sum(compilerMsByNode),
    compilerMsByNode,
  };
}

/** Returns a message if a node has used less than half the CPU time of one of `count` compiles. */
export function findImbalance(
  { compilerMs, compilerMsByNode }: Pick<CompileCost, 'compilerMs' | 'compilerMsByNode'>,
  count: number,
): string | undefined {
  const unused = compilerMsByNode.filter((cpuMs) => cpuMs * count <= compilerMs / 2);
  return unused.length > 0 ? `${unused.length} of the nodes compiled nothing` : undefined;
}

function readThreads(labDirectory: string, host: string): ServiceThread[] {
  return readHostUsage(labDirectory, host).pids.flatMap((pid) => {
    const commandLine = readArguments(pid).join(' ');
    const [service] = servicePatterns.find(([, pattern]) => pattern.test(commandLine))!;
    return readThreadUsage(pid).map((thread) => ({ ...thread, service }));
  });
}

function subtract(
  after: readonly ServiceThread[],
  before: readonly ServiceThread[],
): ServiceThread[] {
  return after.map((thread) => {
    const { cpuMs = 0, wakeUps = 0 } =
      before.find(({ threadId }) => threadId === thread.threadId) ?? {};
    return { ...thread, cpuMs: thread.cpuMs - cpuMs, wakeUps: thread.wakeUps - wakeUps };
  });
}

function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0);
}
