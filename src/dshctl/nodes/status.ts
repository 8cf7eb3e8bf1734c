/** Implements `dshctl status`, which lists all nodes of the cluster. */
import { type GpuRow, isHoldingGpus, listGpuRows } from '../../core/jobs/job-gpus.ts';
import { qualifyForViewer } from '../../core/jobs/job-state.ts';
import { readUser } from '../../os/user.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import type { NodeStatus } from '../../core/wire/node-status.ts';
import { encodeVersion } from '../../core/wire/packet.ts';
import { needsRepair } from '../../clients/daemon/repairs.ts';
import { resumeJobService } from '../../clients/jobs/job-service-startup.ts';
import { tryQueryDaemon, withDaemon } from '../../clients/daemon/daemon-client.ts';
import { compareBy, compareNames, type SortField } from './node-order.ts';
import { formatGpus } from './gpu-table.ts';
import { formatForeignJobs, formatNodes, summarizeNodes } from './node-table.ts';
import { printJson, printLines } from '../../cli/output.ts';
import { detectScreen } from '../screen.ts';
import { queryWarmNodes } from './warm-nodes.ts';
import { readAttempt } from '../../installation/repair-attempts.ts';

interface StatusOptions {
  readonly sort: SortField;
  readonly names?: boolean;
  readonly json?: boolean;
}

/** Prints the nodes as a table, as ssh destinations or as JSON. */
export async function status({ sort, names, json }: StatusOptions): Promise<void> {
  const warmNodes = await queryWarmNodes();
  const nodes = (await withDaemon((daemon) => daemon.nodes(warmNodes))).toSorted(compareBy(sort));
  await resumeJobService();
  if (json) printJson({ nodes });
  else if (names) printLines(listActiveDestinations(nodes));
  else printLines(await formatStatus(nodes));
}

/** Returns the ssh destinations of the nodes that are up and not draining. */
function listActiveDestinations(nodes: readonly NodeStatus[]): string[] {
  const active = nodes.filter(({ state }) => state === 'ok' || state === 'low-memory');
  if (active.length === 0) throw new Error('no node is currently usable; see dshctl status');
  return active.map(({ destination }) => destination);
}

async function formatStatus(nodes: readonly NodeStatus[]): Promise<string[]> {
  const screen = detectScreen();
  const gpus = formatGpus(await queryGpus(nodes), screen);
  const about = screen.isTerminal ? await tryQueryDaemon((daemon) => daemon.about()) : undefined;
  return [
    ...formatNodes(nodes, screen),
    screen.paint('dim', summarizeNodes(nodes)),
    ...(about?.webPage ? [screen.paint('dim', `web page: ${about.webPage}`)] : []),
    ...formatForeignJobs(nodes),
    ...nodes.flatMap(describeProblem),
    ...(gpus.length > 0 ? ['', ...gpus] : []),
  ];
}

/** Returns the GPUs of the nodes, and the jobs that hold them. */
async function queryGpus(nodes: readonly NodeStatus[]): Promise<GpuRow[]> {
  if (!nodes.some(({ gpus }) => gpus)) return [];
  const jobs = await withDaemon((daemon) => daemon.jobs());
  const viewer = readUser().name;
  const holders = jobs.filter(isHoldingGpus).map((job) => qualifyForViewer(job, viewer));
  return listGpuRows(nodes.toSorted(compareNames), holders);
}

/** Returns a line for a node that dsh could not repair, or that runs another version. */
function describeProblem(node: NodeStatus): string[] {
  const { name, version = DSH_VERSION } = node;
  const problem = needsRepair(node) ? readAttempt(node.destination)?.problem : undefined;
  if (problem) return [cleanText(`${name}: ${problem}`, Infinity)];

  const lead = encodeVersion(version) - encodeVersion(DSH_VERSION);
  if (lead === 0) return [];
  const fix = lead > 0 ? `install ${version} locally, then run dshctl up` : 'run dshctl up';
  return [`${name}: its dshd is ${version}, but dshctl is ${DSH_VERSION}; ${fix}`];
}
