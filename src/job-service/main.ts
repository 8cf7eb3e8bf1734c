/**
 * The job service: owns the detached jobs of one user on one submitting node
 * (docs/internals/jobs.md). `native/client/detach/service-connection.c` starts it in the job
 * directory, and has locked that directory.
 */
import { once } from 'node:events';
import { appendFileSync, existsSync, rmSync, statSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { resolve } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { JOB_SERVICE_NAME } from '../core/names.ts';
import { planSchedule } from '../core/detached/schedule.ts';
import { orUndefined } from '../core/result.ts';
import { parseDurationMs } from '../core/text/quantity.ts';
import { JOB_FRAME_SOCKET } from '../core/wire/job-frames.ts';
import { jobFiles } from '../clients/jobs/job-service-startup.ts';
import { writeAll } from '../os/streams/print.ts';
import { privatePaths } from '../installation/private-directory.ts';
import { setProcessName } from '../os/processes/process-tree.ts';
import { keepHeapSmall } from '../os/processes/small-heap.ts';
import { serveConnection } from './connection.ts';
import { retryRefusedDispatches, updateDispatches } from './dispatch.ts';
import { listActiveCopies, pollNodes } from './follow.ts';
import { serveFrames } from './frame-connection.ts';
import { getDaemon, publishJobs } from './publish.ts';
import { removeExpired } from './retention.ts';
import { sandbox } from './sandbox.ts';
import type { Service } from './service-state.ts';
import { JobStore } from './store.ts';
import { checkProcesses, sendDueSignals } from './supervision.ts';

/** Ticks enforce deadlines, and notice processes that have died. */
const TICK_MS = 1000;
const IDLE_TICKS = 5;
const POLL_TICKS = 8;
const CLEANUP_TICKS = 60;
const PUBLISH_DELAY_MS = 250;
const DEFAULT_RETRY_DELAY_MS = 5000;
const LOGGED_ERRORS_MAX = 1000;

const directory = privatePaths.jobs();
const clients = new Set<Socket>();
const loggedErrors = new Set<string>();
let isCycleDue = false;
let planningMs = 0;
let publishTimer: NodeJS.Timeout | undefined;
let ticks = 0;
let lastBusyTick = 0;

function openService(): Service {
  try {
    const store = new JobStore(resolve(jobFiles.database));
    return {
      store,
      schedule: planSchedule([], store.find, 0),
      dispatches: new Map(),
      channels: new Map(),
      daemons: new Map(),
      waiters: new Set(),
      credentials: [],
      retryDelayMs:
        parseDurationMs(process.env['DSH_TEST_RETRY_DELAY'] ?? '') ?? DEFAULT_RETRY_DELAY_MS,
      wake,
    };
  } catch (error) {
    const message = `cannot open ${resolve(jobFiles.database)}: ${(error as Error).message}`;
    throw new Error(`${message}; see FILES in dshctl(1)`, { cause: error });
  }
}

/** A long queue takes longer to plan, so its cycles are spaced out to leave time for requests. */
function wake(): void {
  if (isCycleDue) return;
  isCycleDue = true;
  if (planningMs < 1) setImmediate(runCycle);
  else setTimeout(runCycle, Math.min(TICK_MS, 4 * planningMs));
}

function runCycle(): void {
  isCycleDue = false;
  const startMs = performance.now();
  const jobs = service.store.listUnfinished();
  service.schedule = planSchedule(jobs, service.store.find, Date.now(), sandbox);
  planningMs = performance.now() - startMs;
  runStep(() => updateDispatches(service));
  service.commitError = catchError(() => service.store.commit());
  // A signal follows the commit, so that a crash cannot turn a canceled job into a failed one.
  runStep(() => sendDueSignals(service, jobs));
  for (const waiter of service.waiters) runStep(waiter);
  if (jobs.length > 0 || clients.size > 0 || service.commitError) lastBusyTick = ticks;
  publishTimer ??= setTimeout(
    () => void publishJobs(service).finally(() => (publishTimer = undefined)),
    PUBLISH_DELAY_MS + 100 * planningMs,
  );
}

function tick(): void {
  exitIfDeleted();
  if (ticks % POLL_TICKS === 0) void pollNodes(service);
  ticks += 1;
  // A daemon shows unfinished jobs only while the service runs.
  if (listActiveCopies(service).some((job) => getDaemon(service, job).published)) {
    lastBusyTick = ticks;
  }
  const isIdle = ticks > lastBusyTick + IDLE_TICKS && clients.size === 0 && !isCycleDue;
  if (isIdle || ticks % CLEANUP_TICKS === 0) {
    runStep(() => removeExpired(service.store, Date.now()));
  }
  if (isIdle) {
    rmSync(JOB_FRAME_SOCKET);
    rmSync(jobFiles.socket);
    process.exit(0);
  }
  runStep(() => checkProcesses(service));
  retryRefusedDispatches(service);
  wake();
}

/** A job that was stored in a deleted or moved database would be lost. */
function exitIfDeleted(): void {
  const isInPlace = orUndefined(() => statSync(directory).ino === statSync('.').ino);
  const files = [jobFiles.socket, JOB_FRAME_SOCKET, jobFiles.database];
  if (!isInPlace || !files.every(existsSync)) process.exit(1);
}

/** Logs a failure, and leaves it to the next tick to try the step again. */
function runStep(step: () => void): void {
  try {
    step();
  } catch (error) {
    logError(error);
  }
}

function logError(error: unknown): void {
  const text = (error as Error).stack ?? String(error);
  // A lasting failure would otherwise grow the log with each tick.
  if (loggedErrors.has(text) || loggedErrors.size >= LOGGED_ERRORS_MAX) return;
  loggedErrors.add(text);
  catchError(() => appendFileSync(jobFiles.log, `${new Date().toISOString()} ${text}\n`));
}

function catchError(action: () => void): string | undefined {
  try {
    action();
    return undefined;
  } catch (error) {
    return (error as Error).message;
  }
}

async function listen(path: string, serve: (socket: Socket) => void): Promise<void> {
  rmSync(path, { force: true });
  const server = createServer((socket) => {
    exitIfDeleted();
    clients.add(socket.on('close', () => clients.delete(socket)));
    serve(socket);
  });
  await once(server.listen({ path, backlog: 4096 }), 'listening');
}

process.on('unhandledRejection', logError);
// The state in memory may be inconsistent now. A supervisor or a client starts the next service.
process.on('uncaughtException', (error) => {
  logError(error);
  writeAll(2, Buffer.from(`dsh: ${error.message}\n`));
  process.exit(1);
});
// Nobody reads stderr after the start.
process.removeAllListeners('warning');
setProcessName(JOB_SERVICE_NAME);
keepHeapSmall();
// By default, a long queue may be followed by three times as much garbage.
setFlagsFromString('--heap-growing-percent=50');
const service = openService();
checkProcesses(service);
await Promise.all([
  listen(JOB_FRAME_SOCKET, (socket) => serveFrames(service, socket)),
  listen(jobFiles.socket, (socket) => serveConnection(service, socket, socket)),
]);
writeAll(2, Buffer.of(0));
setInterval(tick, TICK_MS);
wake();
