/**
 * The job service: owns the detached jobs of one user on one submitting node
 * (docs/internals/jobs.md). `native/client/detach/service-connection.c` starts it in the job
 * directory, and has locked that directory.
 */
import { once } from 'node:events';
import { existsSync, rmSync, statSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { resolve } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { JOB_SERVICE_NAME } from '../core/names.ts';
import { orUndefined } from '../core/result.ts';
import { parseDurationMs } from '../core/text/quantity.ts';
import { JOB_FRAME_SOCKET } from '../core/wire/job-frames.ts';
import { jobFiles } from '../clients/jobs/job-service-startup.ts';
import { readLink } from '../os/read-files.ts';
import { writeAll } from '../os/streams/print.ts';
import { privatePaths } from '../installation/private-directory.ts';
import { setProcessName } from '../os/processes/process-tree.ts';
import { keepHeapSmall } from '../os/processes/small-heap.ts';
import { serveConnection } from './connection.ts';
import { CycleRunner } from './cycle.ts';
import { retryRefusedDispatches } from './dispatch.ts';
import { logServiceError, runAndLogFailure } from './error-log.ts';
import { listActiveCopies, pollNodes } from './follow.ts';
import { serveFrames } from './frame-connection.ts';
import { getDaemon } from './publish.ts';
import { removeExpired } from './retention.ts';
import { sandbox } from './sandbox.ts';
import type { Service } from './service-state.ts';
import { JobStore } from './store.ts';
import { checkProcesses } from './supervision.ts';
import { moveStoreToVolume } from './volume.ts';

/** The interval between ticks, which enforce deadlines, and notice processes that have died. */
const TICK_MS = 1000;
const IDLE_TICKS = 5;
const POLL_TICKS = 8;
const CLEANUP_TICKS = 60;
const DEFAULT_RETRY_DELAY_MS = 5000;
const LISTEN_BACKLOG = 4096;

const directory = privatePaths.jobs();
const clients = new Set<Socket>();
let ticks = 0;
let lastBusyTick = 0;

function openService(): Service {
  try {
    moveStoreToVolume();
    // SQLite puts its other files beside the target of a link.
    const store = new JobStore(resolve(readLink(jobFiles.database) ?? jobFiles.database), sandbox);
    return {
      store,
      dispatches: new Map(),
      channels: new Map(),
      daemons: new Map(),
      waiters: new Set(),
      credentials: [],
      retryDelayMs:
        parseDurationMs(process.env['DSH_TEST_RETRY_DELAY'] ?? '') ?? DEFAULT_RETRY_DELAY_MS,
      wake: () => cycles.request(),
    };
  } catch (error) {
    const message = `cannot open ${resolve(jobFiles.database)}: ${(error as Error).message}`;
    throw new Error(`${message}; see FILES in dshctl(1)`, { cause: error });
  }
}

function tick(): void {
  exitIfDeleted();
  if (ticks % POLL_TICKS === 0) void pollNodes(service);
  ticks += 1;

  // A daemon shows unfinished jobs only while the service runs.
  if (listActiveCopies(service).some((job) => getDaemon(service, job).published)) {
    lastBusyTick = ticks;
  }
  const isIdle = ticks > lastBusyTick + IDLE_TICKS && clients.size === 0 && !cycles.isDue;
  if (isIdle || ticks % CLEANUP_TICKS === 0) {
    runAndLogFailure(() => removeExpired(service.store, Date.now()));
  }
  if (isIdle) {
    rmSync(JOB_FRAME_SOCKET);
    rmSync(jobFiles.socket);
    process.exit(0);
  }

  runAndLogFailure(() => checkProcesses(service));
  retryRefusedDispatches(service);
  service.wake();
}

/**
 * Exits if the job directory has been moved or its files deleted, because a job that was stored in
 * such a database would be lost.
 */
function exitIfDeleted(): void {
  const isInPlace = orUndefined(() => statSync(directory).ino === statSync('.').ino);
  const files = [jobFiles.socket, JOB_FRAME_SOCKET, jobFiles.database];
  if (!isInPlace || !files.every(existsSync)) process.exit(1);
}

async function listen(path: string, serve: (socket: Socket) => void): Promise<void> {
  rmSync(path, { force: true });
  const server = createServer((socket) => {
    exitIfDeleted();
    clients.add(socket);
    socket.on('close', () => clients.delete(socket));
    serve(socket);
  });
  await once(server.listen({ path, backlog: LISTEN_BACKLOG }), 'listening');
}

async function start(): Promise<void> {
  checkProcesses(service);
  await Promise.all([
    listen(JOB_FRAME_SOCKET, (socket) => serveFrames(service, socket)),
    listen(jobFiles.socket, (socket) => serveConnection(service, socket, socket)),
  ]);
  // The null byte tells the process that has started the service that it is ready.
  writeAll(2, Buffer.of(0));
  setInterval(tick, TICK_MS);
  service.wake();
}

/** Exits, because the state in memory may be inconsistent. A supervisor or a client starts the next service. */
function exitAfterError(error: unknown): never {
  logServiceError(error);
  writeAll(2, Buffer.from(`dsh: ${(error as Error).message}\n`));
  process.exit(1);
}

process.on('unhandledRejection', logServiceError);
process.on('uncaughtException', exitAfterError);
// Nobody reads stderr after the start.
process.removeAllListeners('warning');

setProcessName(JOB_SERVICE_NAME);
keepHeapSmall();
// By default, a long queue may be followed by three times as much garbage.
setFlagsFromString('--heap-growing-percent=50');

const service = openService();
const cycles = new CycleRunner(service, (hasWork) => {
  if (hasWork || clients.size > 0) lastBusyTick = ticks;
});
start().catch(exitAfterError);
