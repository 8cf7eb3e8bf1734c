/** Implements `dshctl clean`, which is the only way in which a snapshot, a log or storage is deleted. */
import { dshctlStatuses, ReportedFailure } from '../../cli/exit-status.ts';
import { printJson, printLines, reportError } from '../../cli/output.ts';
import { formatJobId, isTaskId, type JobId } from '../../core/detached/job-id.ts';
import { TARGET_NODE_VARIABLE } from '../../core/names.ts';
import { cleanText } from '../../core/text/clean-text.ts';
import { formatSeconds, formatSize } from '../../core/text/quantity.ts';
import { formatTable, type TextColumn } from '../../core/text/text-table.ts';
import { hasPart } from '../../handover/caller/records.ts';
import { hasSnapshot, selectJobNames, selectRecordIds } from '../jobs/record-ids.ts';
import { listLogs, openLog } from './job-log.ts';
import { listRemoteLogs, openRemoteLog } from './remote-log.ts';
import { listSnapshots, openSnapshots } from './snapshot.ts';
import { isStorageName, listStorage, openStorage } from './storage.ts';
import type { StoredItem } from './stored-item.ts';
import { listProjectTrashes } from './trash.ts';

interface CleanOptions {
  readonly force?: boolean;
  readonly dryRun?: boolean;
  /** Selects only what has not been used for this many milliseconds. */
  readonly olderThan?: number;
  readonly json?: boolean;
}

/** One entry of the JSON output, or a row of the table. It is measured only if an option needs that. */
interface ItemReport extends Pick<StoredItem, 'kind' | 'name'> {
  readonly isDeleted: boolean;
  readonly bytes?: number;
  readonly usedSecondsAgo?: number;
  readonly isSafe?: boolean;
  /** Why it was kept, or is not safe to delete. */
  readonly reason?: string | undefined;
  /** Set if the item could not be measured or deleted. */
  readonly hasFailed?: true;
}

const columns: readonly TextColumn<ItemReport>[] = [
  { title: 'kind', text: ({ kind }) => kind },
  { title: 'name', text: ({ name }) => name },
  { title: 'size', isNumber: true, text: ({ bytes = NaN }) => formatSize(bytes) },
  {
    title: 'used',
    isNumber: true,
    text: ({ usedSecondsAgo = NaN }) => formatSeconds(usedSecondsAgo),
  },
  { title: 'safe', text: ({ isSafe, reason }) => (isSafe ? 'yes' : `no: ${reason}`) },
];

/** Deletes or lists what the words name, or else what the options select. Returns 1 after a refusal. */
export async function clean(words: readonly string[], options: CleanOptions): Promise<number> {
  const items = words.length > 0 ? await resolveWords(words, options) : await listItems(options);
  const { logs = [], others = [] } = Object.groupBy(items, ({ kind }) =>
    kind === 'log' ? 'logs' : 'others',
  );
  const outcomes = new Map<StoredItem, ItemReport | undefined>();
  for (const item of others) outcomes.set(item, await cleanItem(item, options));
  // Logs that are handled at the same time share one request to each node.
  await Promise.all(logs.map(async (item) => outcomes.set(item, await cleanItem(item, options))));
  const reports = items.flatMap((item) => outcomes.get(item) ?? []);

  if (options.json) printJson({ items: reports });
  else if (options.dryRun) printLines(formatTable(columns, reports));
  return reports.some(({ hasFailed }) => hasFailed)
    ? dshctlStatuses.failure
    : dshctlStatuses.success;
}

async function resolveWords(
  words: readonly string[],
  { force = false }: CleanOptions,
): Promise<StoredItem[]> {
  const candidates = words.filter(isStorageName);
  // Storage can be deleted even if the job service has failed.
  const jobNames = await selectJobNames(candidates).catch(() => new Set<string>());
  const storage = new Set(candidates.filter((each) => !jobNames.has(each)));
  const ids = await selectRecordIds(words.filter((each) => !storage.has(each)));
  const task = ids.find(isTaskId);
  if (task) throw new Error(`${formatJobId(task)} is a task; name its whole array`);
  const unique = new Map(ids.map((id) => [formatJobId(id), id])).values();
  const { local = [], snapshot = [], remote = [] } = Object.groupBy(unique, classify);
  return [
    ...local.map(formatJobId).map(openLog),
    ...openSnapshots(snapshot.map(formatJobId), force),
    ...remote.map(openRemoteLog),
    ...storage.values().map((word) => openStorage(word, force)),
  ];
}

/** Returns what is left to delete of a job. The log of a handed-over one comes last. */
function classify(id: JobId): 'local' | 'snapshot' | 'remote' {
  if (id.node === undefined) return 'local';
  return hasSnapshot(id) || hasPart(formatJobId(id), 'removed') ? 'snapshot' : 'remote';
}

/** Returns all items. A plain `dshctl clean` considers only the snapshots. */
async function listItems({
  force = false,
  dryRun,
  olderThan,
}: CleanOptions): Promise<StoredItem[]> {
  if (process.env[TARGET_NODE_VARIABLE]) return await listLogs(true);
  const snapshots = listSnapshots(force);
  if (!dryRun && olderThan === undefined) return snapshots;
  const logs = [...(await listLogs()), ...(await listRemoteLogs())];
  return [...snapshots, ...listStorage(force), ...logs, ...listProjectTrashes()];
}

/** Applies the options to one item. Returns undefined if it has been used too recently. */
async function cleanItem(item: StoredItem, options: CleanOptions): Promise<ItemReport | undefined> {
  const { dryRun, olderThan, json } = options;
  let report: ItemReport = { kind: item.kind, name: item.name, isDeleted: false };
  try {
    if (dryRun || olderThan !== undefined) {
      const { bytes, usedMs, obstacle } = await item.inspect();
      const ageMs = Math.max(0, Date.now() - usedMs);
      if (ageMs < (olderThan ?? 0)) return undefined;
      const usedSecondsAgo = Math.round(ageMs / 1000);
      report = { ...report, bytes, usedSecondsAgo, isSafe: !obstacle, reason: obstacle };
    }
    if (dryRun) return report;

    const { isDeleted, lines } = await item.remove();
    if (!json) printLines(lines.map((line) => cleanText(line, Infinity)));
    return { ...report, isDeleted, reason: isDeleted ? undefined : lines[0] };
  } catch (error) {
    reportError(error);
    const reason =
      error instanceof ReportedFailure ? 'its host has refused' : (error as Error).message;
    return { ...report, isSafe: false, reason, hasFailed: true };
  }
}
