/** Measures two shuffled epochs over a data set, with dsh and with sshfs. */
import prettyBytes from 'pretty-bytes';
import { readArguments } from '../../lab/process-table.ts';
import type { BenchContext } from '../context.ts';
import { measureHostUsage } from '../host-usage.ts';
import { withSshfs } from '../links/commands.ts';
import { readInputBytes, readPeakMebibytes } from '../process-usage.ts';
import type { WorkloadLab } from '../workload-lab.ts';
import { countContentBytes, type Dataset } from './dataset-lab.ts';
import type { Comparison, Epoch, Run } from './results.ts';

type ProcessPattern = readonly [host: string, commandLine: RegExp];

/** A way to read the caller's files on the node. */
interface Tool {
  readonly name: string;
  run(lab: WorkloadLab, command: string): Promise<string>;
  readonly readsMax: { readonly first: number; readonly second: number };
  readonly processes: Record<string, ProcessPattern> & { 'file server': ProcessPattern };
}

const dshTool: Tool = {
  name: 'dsh',
  run: (lab, command) => lab.run(`cd disk; dsh -H h2 ${command}`),
  // The second epoch exceeds the 250,000 names that the file server keeps, so it includes evictions.
  readsMax: { first: Infinity, second: 300_000 },
  processes: {
    'file server': ['h1', /dsh-files serve/],
    agent: ['h1', / --agent /],
    mount: ['h2', /dsh-files mount /],
  },
};

const sshfsTool: Tool = {
  name: 'sshfs',
  run: (lab, command) => lab.run(`cd ~/sshfs; ${command}`, 'h2'),
  // A sample is enough, because sshfs fetches a file again whenever it is opened.
  readsMax: { first: 5_000, second: 20_000 },
  processes: { 'file server': ['h1', /sftp-server/], mount: ['h2', /^sshfs /] },
};

const PROGRESS_INTERVAL_MS = 30_000;

/** Measures both tools, each with new processes and empty caches on the node. */
export async function compareEpochs(
  context: BenchContext,
  lab: WorkloadLab,
  dataset: Dataset,
): Promise<Comparison> {
  await lab.clearCaches();
  const sshfs = await withSshfs(lab, 'disk', () => measureRun(context, lab, sshfsTool, dataset));
  const dsh = await measureRun(context, lab, dshTool, dataset);
  await lab.stopAgent();
  return { dsh, sshfs };
}

async function measureRun(
  context: BenchContext,
  lab: WorkloadLab,
  tool: Tool,
  dataset: Dataset,
): Promise<Run> {
  function measure(epoch: keyof Tool['readsMax']): Promise<Epoch> {
    const reads = Math.min(dataset.files, tool.readsMax[epoch]);
    context.log(`${tool.name}, ${epoch} epoch: reading ${reads} of ${dataset.files} files`);
    const startBytes = countContentBytes(lab);
    const timer = setInterval(() => {
      context.log(`${prettyBytes(countContentBytes(lab) - startBytes)} of content sent so far`);
    }, PROGRESS_INTERVAL_MS);
    // An interrupted benchmark destroys the lab, and with it the counter.
    context.defer(async () => clearInterval(timer));
    return measureEpoch(lab, tool, dataset, reads).finally(() => clearInterval(timer));
  }

  // Logging in and fetching Python are not part of an epoch.
  await tool.run(lab, formatCommand(dataset, 0));
  const first = await measure('first');
  if (first.contentBytes < 0.95 * first.requestedBytes) {
    throw new Error(`${tool.name}: the node has read content that was not counted on the link`);
  }
  const second = await measure('second');
  const peaks = Object.entries(tool.processes).map(
    ([name, pattern]) =>
      [name, Math.max(...findPids(lab, pattern).map(readPeakMebibytes))] as const,
  );
  return { first, second, peakMebibytes: Object.fromEntries(peaks) };
}

async function measureEpoch(
  lab: WorkloadLab,
  tool: Tool,
  dataset: Dataset,
  reads: number,
): Promise<Epoch> {
  const servers = findPids(lab, tool.processes['file server']);
  const countBytes = () => ({
    serverInput: servers.reduce((sum, pid) => sum + readInputBytes(pid), 0),
    sent: lab.lab.host('h1').countLinkBytes().up,
    content: countContentBytes(lab),
  });
  const before = countBytes();
  const usage = await measureHostUsage(lab.lab, () => tool.run(lab, formatCommand(dataset, reads)));
  const after = countBytes();
  return {
    reads,
    requestedBytes: reads * dataset.fileBytes,
    elapsedMs: Number(usage.result) * 1_000,
    callerCpuMs: usage.cpuMs[0]!,
    serverInputBytes: after.serverInput - before.serverInput,
    sentBytes: after.sent - before.sent,
    contentBytes: after.content - before.content,
  };
}

function formatCommand(
  { name, files, fileBytes, isDroppingPages }: Dataset,
  reads: number,
): string {
  const option = isDroppingPages ? '--drop-pages' : '';
  return `python3 loader.py read ${name} ${files} ${fileBytes} ${reads} ${option}`;
}

function findPids({ lab }: WorkloadLab, [host, commandLine]: ProcessPattern): number[] {
  const processes = lab.host(host).processes();
  const matches = processes.filter(({ pid }) => commandLine.test(readArguments(pid).join(' ')));
  if (matches.length === 0) throw new Error(`no process on ${host} matches ${commandLine}`);
  return matches.map(({ pid }) => pid);
}
