/** Serves the JSON requests of a Node.js program or of a batch job's channel. */
import { constants, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import * as v from 'valibot';
import { findTasks } from '../core/detached/job.ts';
import { exitStatuses } from '../core/outcome.ts';
import { parseJson, validate } from '../core/schema.ts';
import { cleanText } from '../core/text/clean-text.ts';
import type { SupervisorReport } from '../core/wire/job-frames.ts';
import {
  encodeResponse,
  envelopeSchema,
  JOB_REQUEST_BYTES_MAX,
  type JobServiceRequest,
  RESET_KEY,
  requestSchema,
} from '../core/wire/job-service.ts';
import { createLineSplitter } from '../os/streams/line-splitter.ts';
import { explainTermination, planAttempt } from '../slurm/attempt-plan.ts';
import { checkCaller, exitIfUnableToStartJobs, inheritSessionVariables } from './caller.ts';
import { logIfServiceBug } from './error-log.ts';
import { followJob, listActiveCopies, pollNodes } from './follow.ts';
import { upgradeEnvironments } from './launch.ts';
import { queryJobs, waitForJobs } from './queries.ts';
import { deleteJobs, eraseEnvironments } from './retention.ts';
import { type Service, waitForCycle } from './service-state.ts';
import { submitJob } from './submit.ts';
import { changeTasks } from './supervision.ts';

const MESSAGE_CHARACTERS_MAX = 2000;

/**
 * Handles each request on `input` until it closes.
 *
 * @param channelTask For a channel, the number of its task.
 */
export function serveConnection(
  service: Service,
  input: Socket,
  output: Socket,
  channelTask?: number,
): void {
  const splitter = createLineSplitter(JOB_REQUEST_BYTES_MAX);
  input.on('data', (chunk: Buffer) => {
    for (const line of splitter.push(chunk)) {
      void serveRequest(service, output, parseJson(line), channelTask);
    }
    if (splitter.error) input.destroy();
  });
  input.on('error', () => {}).on('close', () => output.destroy());
  output.on('error', () => {}).on('close', () => input.destroy());
}

async function serveRequest(
  service: Service,
  client: Socket,
  value: unknown,
  channelTask?: number,
): Promise<void> {
  // After a restart, a channel may begin with the rest of a line.
  const envelope = v.safeParse(envelopeSchema, value);
  if (!envelope.success) return;
  const { key, credentials, caller } = envelope.output;
  if (!channelTask && credentials.length > 0) service.credentials = credentials;

  try {
    if (!channelTask && caller) exitIfUnableToStartJobs(service, caller);
    const request = validate(requestSchema, value);
    if (!request.ok) throw new Error(`invalid request to the job service: ${request.reason}`);
    const body = channelTask
      ? await handleChannelRequest(service, client, key, request.value, channelTask)
      : await handleRequest(service, client, key, request.value);
    client.write(encodeResponse(key, body));
  } catch (error) {
    logIfServiceBug(error);
    const { status, message } = describeRejection(error);
    client.write(`${key} ${status} ${message}\n`);
  }
}

async function handleRequest(
  service: Service,
  client: Socket,
  key: string,
  request: JobServiceRequest,
): Promise<unknown> {
  switch (request.op) {
    case 'submit':
      checkCaller(service, request.caller);
      return submitJob(service, client, key, request);
    case 'list': {
      const freshSinceMs = request.pollWaitMs === undefined ? undefined : Date.now();
      if (freshSinceMs) await Promise.race([pollNodes(service), sleep(request.pollWaitMs)]);
      return queryJobs(service, request, freshSinceMs);
    }
    case 'follow':
      followJob(service, request);
      return undefined;
    case 'unfollow':
      for (const job of listActiveCopies(service, request.nodes)) service.store.removeCopy(job);
      return undefined;
    case 'erase':
      eraseEnvironments(service.store, request.ids);
      return undefined;
    case 'upgrade':
      upgradeEnvironments(service, request);
      return undefined;
    case 'delete':
      return deleteJobs(service.store, request.ids);
    case 'wait':
      return waitForJobs(service, client, request);
    case 'acknowledge':
      service.store.acknowledge(request);
      return undefined;
    case 'change':
      return changeTasks(service, client, key, request);
    case 'describe':
    case 'start':
    case 'explain':
      throw new Error('the caller is not a batch job');
  }
}

/**
 * Handles a request from a batch job's channel. A channel comes from a remote node, which must not
 * name local processes or read their environment.
 */
function handleChannelRequest(
  service: Service,
  client: Socket,
  key: string,
  request: JobServiceRequest,
  taskNumber: number,
): unknown {
  if (['list', 'wait', 'change'].includes(request.op)) {
    return handleRequest(service, client, key, request);
  }

  const { job, task } = findTasks(String(taskNumber), service.store.find)[0]!;
  if (request.op === 'describe') return { job: { ...job, tasks: [task] } };
  if (request.op === 'explain') return explainTermination({ job, task }, request.strings);

  const own = service.store.readLaunch(job);
  if (request.op === 'start') {
    const { response, outputPath } = planAttempt({ job, task }, own.script!, request.strings);
    if (outputPath) service.store.update(job, { ...task, outputPath });
    return waitForCycle(service, client).then(() => response);
  }
  if (request.op !== 'submit' || request.submission.batch?.owner) {
    throw new Error('use sbatch to start a job from inside another job');
  }
  return submitJob(service, client, key, {
    ...request,
    launch: inheritSessionVariables(request.launch, own),
  });
}

/** Returns the exit status and the one-line message for an error that a request has caused. */
export function describeRejection(error: unknown): { status: number; message: string } {
  const { message, status = exitStatuses.notStarted } = error as Error & { status?: number };
  return { status, message: cleanText(message, MESSAGE_CHARACTERS_MAX) };
}

/** Starts serving the channel that a supervisor reports, unless it is open already. */
export function serveJobChannel(service: Service, report: SupervisorReport): void {
  const { supervisorPid, channel } = report;
  const task = Number(report.task);
  if (service.channels.has(task)) return;

  const open = (descriptor: number, mode: number): number =>
    openSync(`/proc/${supervisorPid}/fd/${descriptor}`, mode | constants.O_NONBLOCK);
  const input = new Socket({ fd: open(channel[0]!, constants.O_RDONLY), writable: false });
  const output = new Socket({ fd: open(channel[1]!, constants.O_WRONLY), readable: false });

  service.channels.set(task, output);
  serveConnection(service, input, output, task);
  if (service.dispatches.get(task)?.supervisorPid !== supervisorPid) {
    output.write(`\n${encodeResponse(RESET_KEY, null)}`);
  }
}
