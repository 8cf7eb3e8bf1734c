/** Has other nodes inspect and delete the logs of handed-over jobs, for `dshctl clean`. */
import * as v from 'valibot';
import { ReportedFailure } from '../../cli/exit-status.ts';
import { printDiagnostic } from '../../cli/output.ts';
import { formatJobId, type JobId } from '../../core/detached/job-id.ts';
import { unsigned, validate } from '../../core/schema.ts';
import { runDshctlOn } from '../../ssh/remote-command.ts';
import { parseRemoteJson } from '../../ssh/remote-dshctl.ts';
import { findJobHost, listFollowedJobs } from '../jobs/followed-jobs.ts';
import type { Inspection, StoredItem } from './stored-item.ts';

const itemSchema = v.object({
  kind: v.string(),
  name: v.string(),
  bytes: v.optional(unsigned, 0),
  usedSecondsAgo: v.optional(unsigned, 0),
  reason: v.optional(v.string()),
});

type Item = v.InferOutput<typeof itemSchema>;

/** Returns the logs whose snapshots are gone, on the nodes that have had a job in the last 30 days. */
export async function listRemoteLogs(): Promise<StoredItem[]> {
  const nodes = new Set((await listFollowedJobs()).map(({ source }) => source.node));
  const lists = nodes.values().map(async (node) => {
    // A host that has been given back stores nothing anymore.
    const items = await cleanOn({ node, job: '' }, ['--dry-run']).catch(() => {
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
    inspect: async () => toInspection((await cleanOn(id, ['--dry-run', name]))[0]!),
    async remove() {
      await cleanOn(id, [name]);
      return { isDeleted: true, lines: [`deleted job ${name} and its log`] };
    },
  };
}

function toInspection({ bytes, usedSecondsAgo, reason }: Item): Inspection {
  return { bytes, usedMs: Date.now() - 1000 * usedSecondsAgo, obstacle: reason };
}

async function cleanOn({ node, job }: JobId, args: readonly string[]): Promise<readonly Item[]> {
  let output = '';
  const host = await findJobHost(node!, job);
  const status = await runDshctlOn(host, ['clean', '--json', ...args], (text) => {
    output += text;
  });
  if (status !== 0) throw new ReportedFailure(status);
  const response = validate(v.object({ items: v.array(itemSchema) }), parseRemoteJson(output));
  if (response.ok) return response.value.items;
  throw new Error(`${node}: invalid response from dshctl clean: ${response.reason}`);
}
