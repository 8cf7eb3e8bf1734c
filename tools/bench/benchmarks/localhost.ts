/** The `localhost` benchmark: the speed of forwarded connections, and the cost for all others. */
import { readFileSync } from 'node:fs';
import { type LinkName, type LinkProfile, linkProfiles } from '../../lab/link.ts';
import { projectDirectory } from '../../lab/project-paths.ts';
import { runOn } from '../bench-lab.ts';
import type { BenchContext } from '../context.ts';
import { makeRow, type ResultRow } from '../result-row.ts';
import { median } from '../statistics.ts';
import { startWorkloadLab, type WorkloadLab } from '../workload-lab.ts';

/** A script that prints one sample, and the host that runs it. */
type Probe = readonly [script: string, host: string];

interface Comparison {
  readonly title: string;
  readonly unit: string;
  readonly dsh: Probe;
  readonly baselines: Readonly<Record<string, Probe>>;
}

const PROBE = 'python3 -S socket-probe.py';
const SERVER_PORT = 7001;
const TUNNEL_PORT = 7002;

/** Runs the measurements that docs/benchmarks.md describes. h1 is the caller, and h2 the node. */
export async function benchLocalhost(context: BenchContext): Promise<readonly ResultRow[]> {
  if (!context.hasRequirements('localhost', ['root', 'workload-root'])) return [];
  const lab = await startWorkloadLab(context, { hosts: 3 });
  await startServers(lab);
  // Within a minute, the node makes more connections to one address than it has ports.
  await runOn(lab.lab, 'h2', ['sh', '-c', 'echo 1 >/proc/sys/net/ipv4/tcp_tw_reuse']);
  const rows: ResultRow[] = [];
  for (const each of listNativeComparisons()) rows.push(await compare(context, lab, each));
  for (const link of (context.links ?? Object.keys(linkProfiles)) as readonly LinkName[]) {
    await useLink(lab, link);
    for (const each of listForwardedComparisons(link)) rows.push(await compare(context, lab, each));
  }
  return rows;
}

async function startServers({ lab, run }: WorkloadLab): Promise<void> {
  const source = readFileSync(`${projectDirectory}/tools/bench/socket-probe.py`, 'utf8');
  for (const { name } of lab.hosts) await run(`cat >socket-probe.py <<'END'\n${source}END`, name);
  for (const name of ['h1', 'h3']) await run(`${PROBE} serve ${SERVER_PORT} &>/dev/null`, name);
}

/** Changes the caller's link. Both tools log in again, because they adapt to the link. */
async function useLink({ lab, run, stopAgent }: WorkloadLab, link: LinkName): Promise<void> {
  await stopAgent();
  await run('[ ! -e tunnel ] || ssh -S tunnel -O exit h1; while [ -e tunnel ]; do :; done', 'h2');
  await lab.host('h1').setLink(link);
  const forward = `-o ExitOnForwardFailure=yes -L ${TUNNEL_PORT}:127.0.0.1:${SERVER_PORT}`;
  await run(`ssh -fNM -S tunnel ${forward} h1 &>/dev/null`, 'h2');
}

/** Lists the operations whose data dsh does not forward. */
function listNativeComparisons(): Comparison[] {
  const define = (title: string, unit: string, args: string): Comparison => ({
    title,
    unit,
    dsh: underDsh(args),
    baselines: { '`--localhost=node`': underDsh(args, '--localhost=node') },
  });
  const other = `h3:${SERVER_PORT}`;
  return [
    define('connect to another host', 'ms', `connect 200 ${other}`),
    define('send to another host', 'MB/s', `send 500 ${other}`),
    define("connect to the command's own server", 'ms', 'connect 200'),
    define("send to the command's own server", 'MB/s', 'send 500'),
    define('listen', 'ms', 'listen 30'),
    define('spurious EINTR at 100 signals/s', '% of connects', `interrupt 3000 ${other}`),
  ];
}

/** Lists the operations on the caller's server. On a shaped link, a transfer takes about 1 s. */
function listForwardedComparisons(link: LinkName): Comparison[] {
  const profile: LinkProfile = linkProfiles[link];
  const megabytes = (megabitsPerSecond = 1000): number => Math.ceil(megabitsPerSecond / 10);
  const define = (title: string, unit: string, args: string): Comparison => ({
    title: `${link === 'none' ? 'unshaped' : link}: ${title}`,
    unit,
    dsh: underDsh(`${args} 127.0.0.1:${SERVER_PORT}`),
    baselines: { '`ssh -L`': [`${PROBE} ${args} 127.0.0.1:${TUNNEL_PORT}`, 'h2'] },
  });
  const count = Math.ceil(400 / (profile.rttMs + 2));
  return [
    {
      ...define('connect to the caller', 'ms', `connect ${count}`),
      baselines: { 'one round trip': [`${PROBE} request ${count} h1:${SERVER_PORT}`, 'h2'] },
    },
    define('send to the caller', 'MB/s', `send ${megabytes(profile.downMegabitsPerSecond)}`),
    define('receive from the caller', 'MB/s', `receive ${megabytes(profile.upMegabitsPerSecond)}`),
  ];
}

function underDsh(args: string, options = ''): Probe {
  return [`dsh -H h2 ${options} ${PROBE} ${args}`, 'h1'];
}

/** Runs dsh and its baselines in interleaved rounds. */
async function compare(
  context: BenchContext,
  lab: WorkloadLab,
  { title, unit, dsh, baselines }: Comparison,
): Promise<ResultRow> {
  context.log(title);
  const probes = Object.entries({ dsh, ...baselines });
  const samples = probes.map((): number[] => []);
  for (let round = 0; round < (context.rounds ?? context.fullOrQuick(7, 1)); round++) {
    for (const [i, [, probe]] of probes.entries()) {
      samples[i]!.push(Number(await lab.run(...probe)));
    }
  }
  const [own, ...others] = probes.map(([name], i) => [name, median(samples[i]!)] as const);
  return makeRow(['localhost', title], own![1], unit, Object.fromEntries(others));
}
