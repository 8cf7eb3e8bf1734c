/**
 * The agent's entry point: `node agent.cjs --agent SOCKET`.
 *
 * The user waits while the agent starts, so it is bundled as CommonJS. Starting Node.js 26.15 and
 * loading the agent takes 73 ms of CPU time that way, and 82 ms as an ES module (medians of 40
 * alternating runs without arguments, with a warm compile cache, on AMD EPYC).
 */
import { writeSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { AGENT_NAME } from '../core/names.ts';
import { exitStatuses } from '../core/outcome.ts';
import { resumeJobService } from '../clients/jobs/job-service-startup.ts';
import { setProcessName } from '../os/processes/process-tree.ts';
import { keepHeapSmall } from '../os/processes/small-heap.ts';
import { runAgent } from './agent.ts';
import { log, logIfBug, logUnexpectedError, openAgentLog } from './log.ts';

function fail(message: string): never {
  log.error(message);
  writeSync(2, `dsh: ${message}\n`);
  return process.exit(exitStatuses.notStarted);
}

const socketPath = process.argv[3];
if (process.argv[2] !== '--agent' || socketPath === undefined) fail('expected --agent SOCKET');
setProcessName(AGENT_NAME);
keepHeapSmall();
// The agent has no hot loops, so the optimizing compiler takes more CPU time than it saves.
setFlagsFromString('--no-turbofan');
void resumeJobService();
run(socketPath).catch((error: Error) => {
  logIfBug(error);
  fail(error.message);
});

async function run(path: string): Promise<void> {
  openAgentLog(`${path}.log`, process.env['DSH_LOG_LEVEL'] || 'info');
  process.on('uncaughtExceptionMonitor', logUnexpectedError);
  // A task in the background has failed, which is no reason to lose all commands.
  process.on('unhandledRejection', logUnexpectedError);
  log.info(`agent ${process.pid} started: dsh ${DSH_VERSION}, Node.js ${process.version}`);
  process.on('exit', (status) => log.info(`agent ${process.pid} stopped with status ${status}`));
  await runAgent({ socketPath: path, environment: process.env });
}
