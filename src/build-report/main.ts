/**
 * The reporter, which `dsh-make` and `dsh-build` start (`native/client/build/reporter.h`) as
 *
 *     build-report NAME "START_TIME LOG_DESCRIPTOR TRACE_DESCRIPTOR IS_TERMINAL"
 *
 * TRACE_DESCRIPTOR is -1 if there is no trace. Each line on stdin is a request:
 *
 *     status TIME COLUMNS                 the response is a tab and the status line
 *     finish TIME LOCAL_CPU SUCCEEDED     the reporter writes the trace and the summary, and exits
 *
 * Any other output is shown after the build. Times are as in the build log.
 */
import { closeSync, fstatSync, readSync, writeFileSync } from 'node:fs';
import { decodeBuildEvent } from '../core/wire/build-log.ts';
import { connectDaemon } from '../clients/daemon/control-client.ts';
import { readLines } from '../os/streams/line-splitter.ts';
import { applyEvent, countFinished, createProgress, type FinishedBuild } from './progress.ts';
import { formatProgressLine } from './status-line.ts';
import { explainLocalBuild, formatSummary, isMostlyLocal } from './summary.ts';
import { createTrace } from './trace.ts';

const STATUS_COLUMNS_MAX = 500;
/** The time without a recipe after which the status line disappears, as during `cargo run`. */
const IDLE_MS = 2000;

const [name, numbers = ''] = process.argv.slice(2);
const [startMs = 0, logFile = -1, traceFile = -1, isTerminal] = numbers.split(' ').map(Number);
const progress = createProgress();
let logOffset = 0;

readLines(process.stdin).on('data', (line: string) => {
  const [request, ...fields] = line.split(' ');
  readNewEvents();
  if (request === 'status') {
    const [nowMs = 0, columns = 0] = fields.map(Number);
    printStatus(nowMs, Math.min(columns, STATUS_COLUMNS_MAX));
  } else {
    const [endMs = 0, localCpuMs = 0, succeeded] = fields.map(Number);
    void finish({ ...progress, startMs, endMs, localCpuMs }, succeeded === 1);
  }
});

function readNewEvents(): void {
  const bytes = Buffer.alloc(fstatSync(logFile).size - logOffset);
  readSync(logFile, bytes, 0, bytes.length, logOffset);
  const completeBytes = bytes.lastIndexOf('\n') + 1;
  logOffset += completeBytes;
  for (const line of bytes.toString('utf8', 0, completeBytes).split('\n')) {
    const event = decodeBuildEvent(line);
    if (event) applyEvent(progress, event);
  }
}

function printStatus(nowMs: number, columns: number): void {
  const isIdle = progress.active.size === 0 && nowMs - progress.lastEventMs > IDLE_MS;
  const line = isIdle ? '' : formatProgressLine(progress, nowMs - startMs, columns);
  process.stdout.write(`\t${line}\n`);
}

async function finish(build: FinishedBuild, hasSucceeded: boolean): Promise<void> {
  if (isTerminal) await printSummary(build, hasSucceeded);
  if (traceFile < 0) process.exit(0);
  const isWritten = writeTrace(build);
  process.exit(isWritten ? 0 : 1);
}

async function printSummary(build: FinishedBuild, hasSucceeded: boolean): Promise<void> {
  if (countFinished(build) === 0) {
    if (hasSucceeded) {
      print(
        'nothing was distributed: make, ninja and cargo ran no recipe, or only recursive ones (+)',
      );
    }
    return;
  }
  print(formatSummary(build));

  // After a failure, the error matters more, and the build may have stopped before it spread out.
  if (!hasSucceeded || !isMostlyLocal(build)) return;

  const excluded = process.env['DSH_EXCLUDE']?.split(',') ?? [];
  const daemon = await connectDaemon();
  const nodes = await daemon?.nodes().catch(() => undefined);
  const remaining = nodes?.filter((node) => node.self || !excluded.includes(node.name));
  print(explainLocalBuild(build, remaining));
}

function print(message: string): void {
  process.stdout.write(`${name}: ${message}\n`);
}

function writeTrace(build: FinishedBuild): boolean {
  try {
    writeFileSync(traceFile, JSON.stringify(createTrace(build)));
    closeSync(traceFile);
    return true;
  } catch (error) {
    print(`--dsh-trace: cannot write the trace: ${(error as Error).message}`);
    return false;
  }
}
