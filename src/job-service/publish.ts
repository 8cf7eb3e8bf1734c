/** Publishes the jobs to dshd, so that the web page, `dshctl top` and other users see the queue. */
import { formatTaskId, type Job, listTasks } from '../core/detached/job.ts';
import { shortenText } from '../core/text/clean-text.ts';
import { LABEL_COMMAND_MAX } from '../core/wire/constraints.ts';
import type { JobReport } from '../core/wire/control-report.ts';
import { type DaemonLink, daemonSocketPaths } from '../clients/daemon/control-client.ts';
import { formatRowId, type JobRow, toJobReport, toRows } from '../clients/jobs/job-reports.ts';
import { createReconnectingLink } from '../clients/daemon/reconnecting-link.ts';
import { readUser } from '../os/user.ts';
import { readClusterEnvironment } from './launch.ts';
import { queryJobs } from './queries.ts';
import type { DaemonSession, Service } from './service-state.ts';

const FINISHED_TASKS_MAX = 200;
/** The time without a successful poll after which a copy of another node's job is stale. */
const STALE_MS = 20_000;
const user = readUser().name;

/** Sends each daemon the rows that have changed. A daemon that is down catches up later. */
export async function publishJobs(service: Service): Promise<void> {
  const jobs = queryJobs(service, { sinceMs: 0, limit: FINISHED_TASKS_MAX }, Date.now() - STALE_MS);
  for (const job of jobs) getDaemon(service, job);
  for (const [socket, daemon] of service.daemons) {
    const rows = jobs.filter(({ daemonSocket }) => daemonSocket === socket).flatMap(toRows);
    await daemon.connection.request(async (link) => sendChanges(daemon, link, rows));
  }
}

/** Returns the daemon that was in use where a job was submitted. */
export function getDaemon(service: Service, job: Job): DaemonSession {
  if (!service.daemons.has(job.daemonSocket)) {
    const environment = readClusterEnvironment(service, job);
    const connection = createReconnectingLink(
      environment,
      daemonSocketPaths(environment),
      service.wake,
    );
    service.daemons.set(job.daemonSocket, { connection });
  }
  return service.daemons.get(job.daemonSocket)!;
}

function sendChanges(daemon: DaemonSession, link: DaemonLink, rows: readonly JobRow[]): void {
  const { published } = daemon;
  // A replaced link may lead to the same daemon, which would keep showing that link's rows.
  if (published && published.link !== link) published.link.close();

  const previous = published?.link === link ? published.versions : new Map<string, string>();
  const versions = new Map(rows.map((row) => [formatRowId(row), getVersion(row)]));
  const changed = rows.filter(
    (row) => previous.get(formatRowId(row)) !== versions.get(formatRowId(row)),
  );
  const removed = [...previous.keys()].filter((id) => !versions.has(id));
  // A rerun task may still have a finished row, for example from an earlier service.
  const groupedJobs = changed.filter(({ group }) => group).map(({ job }) => job);
  for (const each of listTasks(groupedJobs)) {
    if (each.task.state === 'pending' && each.task.changeKey) removed.push(formatTaskId(each));
  }

  if (changed.length + removed.length > 0) link.publish(user, changed.map(toPublicReport), removed);
  daemon.published = { link, versions };
}

function getVersion({ job, task, group }: JobRow): string {
  return [
    task.startedMs,
    task.disconnectedMs,
    task.finishedMs,
    JSON.stringify([task.usage, task.gpuIndexes, job.progress]),
    task.pendingReason?.text,
    group?.size,
  ].join();
}

/**
 * Returns the report of a row that other users may see. Error messages may name the owner's files,
 * so they are not published.
 */
function toPublicReport(row: JobRow): JobReport {
  const { pendingReason } = row.task;
  const reason =
    pendingReason?.kind === 'error' ? 'will retry after an error' : pendingReason?.text;
  const report = toJobReport(row, Date.now());
  return { ...report, ...getPublicLabel({ ...row.job, name: report.name }), reason };
}

/** Returns as much of a job's name and command as its DSH_SHOW reveals. */
export function getPublicLabel(job: Job): Pick<JobReport, 'user' | 'name' | 'command'> {
  const name = job.name && shortenText(job.name, LABEL_COMMAND_MAX);
  const command = shortenText(job.command, LABEL_COMMAND_MAX);
  if (job.visibility === '' || job.visibility === 'command') return { user, name, command };
  const program = job.visibility === 'program' ? command.split(/[\s=]/)[0]! : '';
  return { user, name: undefined, command: program };
}
