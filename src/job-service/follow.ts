/**
 * Follows the jobs that were handed over to other nodes, by polling for copies of their records. The
 * copies are only listed: all operations go to the node that has the job.
 */
import * as v from 'valibot';
import { isTaskFinished, type Job, type Task } from '../core/detached/job.ts';
import { jobReportSchema } from '../core/wire/control-report.ts';
import type { JobServiceRequest } from '../core/wire/job-service.ts';
import { readProgramOutput } from '../os/processes/child-process.ts';
import { toJobReport, toRows } from '../clients/jobs/job-reports.ts';
import { expectSameHost } from '../ssh/host-identity.ts';
import { buildDshctlCall, parseRemoteJson } from '../ssh/remote-dshctl.ts';
import { logIfServiceBug } from './error-log.ts';
import { getVariable, readClusterEnvironment } from './launch.ts';
import { getDaemon } from './publish.ts';
import type { Service } from './service-state.ts';

const RETRY_DELAY_MS = 30_000;
/** When each standalone host has failed to respond, unless it has responded since. */
const failures = new Map<string, number>();
/** A rerun of many jobs follows them one after the other, and they share their first poll. */
const FIRST_POLL_DELAY_MS = 50;
let firstPoll: NodeJS.Timeout | undefined;
const POLL_LIMITS = { timeout: 30_000, maxBuffer: 64 * 2 ** 20 };

/** Stores a job durably. It counts as pending until its node responds. */
export function followJob(service: Service, request: JobServiceRequest<'follow'>): void {
  const { submitters, ...source } = request;
  const { id, name, environment = [] } = source;
  const tasks: Task[] = [{ number: id, state: 'pending', earlierAttempts: [] }];
  const job = { id, command: '', constraints: { cpus: 0 }, submittedMs: Date.now(), tasks } as Job;
  const daemonSocket = getVariable({ environment }, 'DSH_SOCKET');
  const copy = { ...job, name, daemonSocket, source, copiedMs: Date.now() };
  service.store.saveCopy(copy);
  service.store.addSubmitters([copy], submitters);
  failures.delete(getHostKey(copy));
  clearTimeout(firstPoll);
  firstPoll = setTimeout(() => void pollNodes(service), FIRST_POLL_DELAY_MS);
}

/** Returns the copies that may still change: those from `nodes`, or all. */
export function listActiveCopies({ store }: Service, nodes?: readonly string[]): Job[] {
  const copies = [...store.copies.values()].filter(({ tasks }) => !tasks.every(isTaskFinished));
  return copies.filter(({ source }) => !nodes || nodes.includes(source!.node));
}

/** Updates the unfinished copies, with one command per host. A failure leaves them stale. */
export function pollNodes(service: Service): Promise<unknown> {
  const hosts = new Set(listActiveCopies(service).map(getHostKey));
  return Promise.allSettled([...hosts].map((host) => pollHost(service, host)));
}

/** Identifies a copy's host. With `-e 'ssh -p PORT'`, one name stands for several standalone hosts. */
function getHostKey({ source }: Job): string {
  const { node, destination, identity, remoteShell } = source!;
  return JSON.stringify([node, destination, identity, destination && remoteShell]);
}

function listHostCopies(service: Service, host: string): Job[] {
  return listActiveCopies(service).filter((job) => getHostKey(job) === host);
}

function pollHost(service: Service, host: string): Promise<void> {
  const latest = listHostCopies(service, host).at(-1)!;
  const poll = latest.source!.destination === undefined ? pollMember : pollStandalone;
  return poll(service, latest);
}

/** Polls a standalone host. A rented one may be gone for good, so after a failure, nobody waits for it. */
async function pollStandalone(service: Service, latest: Job): Promise<void> {
  const host = getHostKey(latest);
  const failedMs = failures.get(host);
  if (failedMs !== undefined) {
    if (performance.now() < failedMs + RETRY_DELAY_MS) return;
    failures.set(host, performance.now());
  }

  const update = updateCopies(service, latest).then(
    () => void failures.delete(host),
    (error: unknown) => {
      logIfServiceBug(error);
      failures.set(host, performance.now());
    },
  );
  if (failedMs === undefined) await update;
}

async function pollMember(service: Service, latest: Job): Promise<void> {
  const { node } = latest.source!;
  const members = await getDaemon(service, latest).connection.request((link) => link.nodes());
  const member = members.link && members.reply.find(({ name }) => name === node);
  // dsh would install itself again on a host that has left the cluster.
  if (!member) return;

  const update = updateCopies(service, latest).catch(logIfServiceBug);
  // ssh may still reach a node that is down, but no listing should wait for that.
  if (member.state !== 'down') await update;
}

async function updateCopies(service: Service, latest: Job): Promise<void> {
  const copiedMs = Date.now();
  const host = getHostKey(latest);
  const copies = listHostCopies(service, host);
  const args = ['__records', ...copies.map(({ id }) => String(id))];
  const env = readClusterEnvironment(service, latest);
  await expectSameHost(latest.source!, env);
  const call = buildDshctlCall(latest.source!, args, env);
  const output = await readProgramOutput(call.argv, { ...call.options, ...POLL_LIMITS });

  const jobs = parseRemoteJson(output ?? '') as Job[];
  // This throws unless the node has responded with records that can be listed.
  for (const row of jobs.flatMap(toRows)) v.parse(jobReportSchema, toJobReport(row, copiedMs));

  for (const copy of listHostCopies(service, host)) {
    // A later poll, submission or rerun has overtaken this poll.
    if (!copies.includes(copy) && copy.copiedMs! >= copiedMs) continue;
    const job = jobs.find(({ id }) => id === copy.id);
    const { source, daemonSocket } = copy;
    if (job) service.store.saveCopy({ ...renameHost(job, copy), daemonSocket, source, copiedMs });
    else service.store.removeCopy(copy);
  }
}

/** Gives a standalone host the name that the user knows, instead of its own host name. */
function renameHost(job: Job, { source }: Job): Job {
  if (source!.destination === undefined) return job;
  const tasks = job.tasks.map((task) => (task.node ? { ...task, node: source!.node } : task));
  return { ...job, tasks };
}
