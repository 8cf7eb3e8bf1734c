/** The client of the job service. `core/wire/job-service.ts` defines the protocol. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Job } from '../../core/detached/job.ts';
import { parseJson } from '../../core/schema.ts';
import { decodeResponse, type JobServiceRequest } from '../../core/wire/job-service.ts';
import {
  hasJobFile,
  hasJobStore,
  jobFiles,
  startJobService,
  stopOutdatedService,
} from './job-service-startup.ts';
import { createLineSplitter } from '../../os/streams/line-splitter.ts';
import { privatePaths } from '../../installation/private-directory.ts';
import {
  describeCaller,
  isCredential,
  toEnvironmentEntries,
} from '../../os/processes/process-attributes.ts';
import { describeReason } from '../../os/system-error.ts';

interface Responses {
  submit: number;
  list: readonly Job[];
  wait: readonly Job[];
  change: readonly string[];
  acknowledge: null;
  follow: null;
  unfollow: null;
  erase: null;
  delete: readonly (string | null)[];
  upgrade: null;
  describe: { readonly job: Job };
}

interface CallOptions {
  /** A socket that leads to the service. With it, the service is not started. */
  readonly socketPath?: string | undefined;
  readonly signal?: AbortSignal | undefined;
}

const CONNECT_ATTEMPTS_MAX = 500;
const CONNECT_PAUSE_MS = 20;
const REQUESTS_MAX = 20;
/**
 * The delay before a client that submits nothing reconnects. A service may exit in order to be
 * replaced by a submitter, who must get to start the new one.
 */
const RECONNECT_DELAY_MS = 300;

/**
 * Sends a request and returns the response. Starts the service if necessary, and repeats the request
 * if the service exits.
 *
 * @throws A one-line error if the request is rejected, or `signal` is aborted.
 */
export async function callJobService<Op extends keyof Responses>(
  request: JobServiceRequest & { readonly op: Op },
  { socketPath, signal }: CallOptions = {},
): Promise<Responses[Op]> {
  const addsJob = request.op === 'submit' || request.op === 'follow';
  if (!socketPath && !addsJob && !hasJobStore()) return [] as never;

  // For a submission, the service makes way by itself.
  if (['follow', 'erase', 'delete'].includes(request.op)) await stopOutdatedService();
  const line = encodeRequest(request, socketPath);
  for (let count = 0; count < REQUESTS_MAX || request.op === 'wait'; count += 1) {
    const responseLine = await deliver(line, { socketPath, signal });
    const response = decodeResponse(responseLine);
    if (response.key && !response.isOk) throw new Error(response.body);
    const body = parseJson(response.body);
    if (body !== undefined) return body as Responses[Op];
    if (request.op !== 'submit') await sleep(RECONNECT_DELAY_MS);
  }
  throw new Error(`the job service keeps exiting; see ${privatePaths.jobs()}/${jobFiles.log}`);
}

/** Adds the caller's identity, and a key by which the service recognizes a repeated request. */
function encodeRequest(request: JobServiceRequest, socketPath: string | undefined): string {
  const key = `${process.pid}-${Date.now().toString(36)}-${Math.random().toString(36).slice(2)}`;
  const credentials = toEnvironmentEntries(process.env).filter(isCredential);
  const environment = request.op === 'follow' ? toEnvironmentEntries(process.env) : undefined;
  const caller = socketPath ? undefined : describeCaller();
  return JSON.stringify({ caller, ...request, key, credentials, environment });
}

/** Resolves to the response line, or to an empty string if the connection was lost. */
async function deliver(line: string, { socketPath, signal }: CallOptions): Promise<string> {
  const path = socketPath ?? `${privatePaths.jobs()}/${jobFiles.socket}`;
  for (let attempt = 0; attempt < CONNECT_ATTEMPTS_MAX; attempt += 1) {
    let response: string | Error | undefined;
    if (socketPath || hasJobFile('socket')) response = await exchange(path, line, signal);
    signal?.throwIfAborted();
    if (typeof response === 'string') return response;
    if (socketPath) {
      throw new Error(`cannot reach the job service at ${path}: ${describeReason(response)}`, {
        cause: response,
      });
    }

    if (attempt > 0) await sleep(CONNECT_PAUSE_MS);
    await startJobService();
  }
  throw new Error(`the job service does not respond at ${path}`);
}

/**
 * Sends a request line over one connection, and resolves as `deliver` does, or to the error if it
 * cannot connect.
 */
function exchange(
  path: string,
  line: string,
  signal: AbortSignal | undefined,
): Promise<string | Error> {
  return new Promise((resolve) => {
    const splitter = createLineSplitter(Infinity);
    let response: string | undefined;
    const socket = connect({ path, ...(signal && { signal }) }, () => {
      response = '';
    });
    socket.on('data', (chunk: Buffer) => {
      const lines = splitter.push(chunk);
      response = lines[0] ?? '';
      if (response) socket.destroy();
    });
    socket.on('error', (error) => resolve(response ?? error));
    socket.on('close', () => resolve(response ?? ''));
    socket.write(`${line}\n`);
  });
}
