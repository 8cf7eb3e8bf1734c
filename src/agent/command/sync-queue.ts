/** Orders the requests to the program in `src/sync`. An array would otherwise start a process per task. */
import type { SyncOutcome } from '../../sync/protocol.ts';
import { logIfBug } from '../log.ts';

/** The last request for each key. */
const queues = new Map<string, Promise<unknown>>();

/** Performs a request after the earlier ones with the same key. Never rejects. */
export async function runInTurn<Value>(
  key: string,
  perform: () => Promise<SyncOutcome<Value>>,
): Promise<SyncOutcome<Value>> {
  const outcome = Promise.resolve(queues.get(key))
    .then(perform)
    .catch((error: Error) => {
      logIfBug(error);
      return { kind: 'error', message: error.message, isNodeSpecific: false } as const;
    });
  queues.set(key, outcome);
  await outcome;
  if (queues.get(key) === outcome) queues.delete(key);
  return outcome;
}
