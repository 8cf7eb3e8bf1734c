/**
 * The agent as a process: `node agent.cjs --agent SOCKET`. It is a separate program in a single
 * CommonJS file, because the user waits while it starts. Loading the client and a dozen chunks
 * first took 20 ms more (2 x AMD EPYC, Node.js 20.20, 2026-11-25).
 */
import { writeSync } from 'node:fs';
import { exitStatuses } from '../core/outcome.ts';
import { keepHeapSmall } from '../system/small-heap.ts';
import { runAgent } from './agent.ts';

function fail(message: string): never {
  writeSync(2, `dsh: ${message}\n`);
  return process.exit(exitStatuses.notStarted);
}

const socketPath = process.argv[3];
if (process.argv[2] !== '--agent' || socketPath === undefined) fail('expected --agent SOCKET');
keepHeapSmall();
runAgent({ socketPath, environment: process.env }).catch((error: Error) => fail(error.message));
