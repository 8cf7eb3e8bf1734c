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
import { buildDshctlCall, parseRemoteJson } from '../ssh/remote-dshctl.ts';
import { logIfServiceBug } from './error-log.ts';
import { getVariable, readClusterEnvironment } from './launch.ts';
import { getDaemon } from './publish.ts';
import type { Service } from './service-state.ts';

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
  service.store.addSubmitters(copy, submitters);
  void pollNodes(service);
}

/** Returns the copies that may still change: those from `nodes`, or all. */
export function listActiveCopies({ store }: Service, nodes?: readonly string[]): Job[] {
  const copies = [...store.copies.values()].filter(({ tasks }) => !tasks.every(isTaskFinished));
  return copies.filter(({ source }) => !nodes || nodes.includes(source!.node));
}

/** Updates the unfinished copies, with one command per node. A failure leaves them stale. */
export function pollNodes(service: Service): Promise<unknown> {
  const nodes = new Set(listActiveCopies(service).map(({ source }) => source!.node));
  return Promise.allSettled([...nodes].map((node) => pollNode(service, node)));
}

async function pollNode(service: Service, node: string): Promise<void> {
  const latest = listActiveCopies(service, [node]).at(-1)!;
  const members = await getDaemon(service, latest).connection.request((link) => link.nodes());
  const member = members.link && members.reply.find(({ name }) => name === node);
  // dsh would install itself again on a host that has left the cluster.
  if (!member) return;

  const update = updateCopies(service, node, latest).catch(logIfServiceBug);
  // ssh may still reach a node that is down, but no listing should wait for that.
  if (member.state !== 'down') await update;
}

async function updateCopies(service: Service, node: string, latest: Job): Promise<void> {
  const copiedMs = Date.now();
  const copies = listActiveCopies(service, [node]);
  const env = { ...readClusterEnvironment(service, latest), DSH_RSH: latest.source!.remoteShell };
  const call = buildDshctlCall(node, ['__records', ...copies.map(({ id }) => String(id))], env);
  const output = await readProgramOutput(call.argv, { ...call.options, ...POLL_LIMITS });

  const jobs = parseRemoteJson(output ?? '') as Job[];
  // This throws unless the node has responded with records that can be listed.
  for (const row of jobs.flatMap(toRows)) v.parse(jobReportSchema, toJobReport(row, copiedMs));

  for (const copy of listActiveCopies(service, [node])) {
    // A later poll, submission or rerun has overtaken this poll.
    if (!copies.includes(copy) && copy.copiedMs! >= copiedMs) continue;
    const job = jobs.find(({ id }) => id === copy.id);
    const { source, daemonSocket } = copy;
    if (job) service.store.saveCopy({ ...job, daemonSocket, source, copiedMs });
    else service.store.removeCopy(copy);
  }
}
