/** Has other nodes inspect and delete the logs of handed-over jobs, for `dshctl clean`. */
import * as v from 'valibot';
import { dshctlStatuses, ReportedFailure } from '../../cli/exit-status.ts';
import { printDiagnostic, reportError } from '../../cli/output.ts';
import { formatJobId, type JobId } from '../../core/detached/job-id.ts';
import { unsigned, validate } from '../../core/schema.ts';
import { runDshctlOn } from '../../ssh/remote-command.ts';
import { parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { groupByHost, type JobHost, listFollowedJobs, verifyHost } from '../jobs/followed-jobs.ts';
import { batchCalls } from './batch-calls.ts';
import type { Inspection, StoredItem } from './stored-item.ts';

const itemSchema = v.object({
  kind: v.string(),
  name: v.string(),
  bytes: v.optional(unsigned, 0),
  usedSecondsAgo: v.optional(unsigned, 0),
  reason: v.optional(v.string()),
  hasFailed: v.optional(v.boolean()),
});

type Item = v.InferOutput<typeof itemSchema>;

/** Returns the logs whose snapshots are gone, on the nodes that have had a job in the last 30 days. */
export async function listRemoteLogs(): Promise<StoredItem[]> {
  const hosts = new Map((await listFollowedJobs()).map(({ source }) => [source.node, source]));
  const lists = hosts.entries().map(async ([node, source]) => {
    // A host that has been given back stores nothing anymore.
    const items = await cleanOn(source, ['--dry-run']).catch(() => {
      printDiagnostic(`cannot list the logs on ${node}`);
      return [];
    });
    return items
      .filter(({ kind, name }) => kind === 'log' && /^\d+$/.test(name))
      .map((item) => ({
        ...openRemoteLog({ node, job: item.name }),
        inspect: () => toInspection(item),
      }));
  });
  return (await Promise.all(lists)).flat();
}

/** Returns the log of a job on another node. */
export function openRemoteLog(id: JobId): StoredItem {
  const name = formatJobId(id);
  return {
    kind: 'log',
    name,
    inspect: async () => toInspection(expectItem(await inspectOnNode(id))),
    async remove() {
      expectItem(await deleteOnNode(id));
      return { isDeleted: true, lines: [`deleted job ${name} and its log`] };
    },
  };
}

const inspectOnNode = batchCalls((ids: readonly JobId[]) => cleanEach(ids, ['--dry-run']));
const deleteOnNode = batchCalls((ids: readonly JobId[]) => cleanEach(ids, []));

/** Returns the report about each job, or undefined for one whose failure has been printed. */
async function cleanEach(
  ids: readonly JobId[],
  options: readonly string[],
): Promise<(Item | undefined)[]> {
  const items = new Map<JobId, Item | undefined>();
  for (const group of await groupByHost(ids)) {
    const args = [...options, ...group.ids.map(formatJobId)];
    const reports = await cleanOn(group.source, args).catch((error: unknown) => {
      reportError(error);
      return [];
    });
    for (const [at, id] of group.ids.entries()) items.set(id, reports[at]);
  }
  return ids.map((id) => items.get(id));
}

function expectItem(item: Item | undefined): Item {
  if (!item || item.hasFailed) throw new ReportedFailure(dshctlStatuses.failure);
  return item;
}

function toInspection({ bytes, usedSecondsAgo, reason }: Item): Inspection {
  return { bytes, usedMs: Date.now() - 1000 * usedSecondsAgo, obstacle: reason };
}

async function cleanOn(source: JobHost, args: readonly string[]): Promise<readonly Item[]> {
  let output = '';
  const host = await verifyHost(source);
  const status = await runDshctlOn(host, ['clean', '--json', ...args], (text) => {
    output += text;
  });
  const response = validate(v.object({ items: v.array(itemSchema) }), parseRemoteJson(output));
  if (response.ok) return response.value.items;
  if (status !== 0) throw new ReportedFailure(status);
  throw new Error(`${host.node}: invalid response from dshctl clean: ${response.reason}`);
}
