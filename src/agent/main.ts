/**
 * The agent's entry point: `node agent.cjs --agent SOCKET`. The agent is bundled as a separate
 * program in a single CommonJS file, because the user waits while the agent starts. When it was
 * split into a dozen files and loaded after the client's code, it took 20 ms longer to start (2 x
 * AMD EPYC, Node.js 20.20, 2026-11-25).
 */
import { writeSync } from 'node:fs';
import { setFlagsFromString } from 'node:v8';
import { exitStatuses } from '../core/outcome.ts';
import { resumeJobService } from '../system/job-service-startup.ts';
import { keepHeapSmall } from '../system/small-heap.ts';
import { runAgent } from './agent.ts';

function fail(message: string): never {
  writeSync(2, `dsh: ${message}\n`);
  return process.exit(exitStatuses.notStarted);
}

const socketPath = process.argv[3];
if (process.argv[2] !== '--agent' || socketPath === undefined) fail('expected --agent SOCKET');
keepHeapSmall();
// The agent has no hot loops, so the optimizing compiler takes more CPU time than it saves.
setFlagsFromString('--no-turbofan');
void resumeJobService();
runAgent({ socketPath, environment: process.env }).catch((error: Error) => fail(error.message));
