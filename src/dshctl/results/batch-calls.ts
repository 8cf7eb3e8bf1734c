/** Lets code that handles one item at a time share its requests with that of other items. */
import { setImmediate as nextIteration } from 'node:timers/promises';

/**
 * Returns a function whose calls within one iteration of the event loop become one call of `handleAll`,
 * which returns a value for each key, in order.
 */
export function batchCalls<Key, Value>(
  handleAll: (keys: readonly Key[]) => Promise<readonly Value[]>,
): (key: Key) => Promise<Value | undefined> {
  let batch: { keys: Key[]; values: Promise<readonly Value[]> } | undefined;

  async function handleSoon(keys: readonly Key[]): Promise<readonly Value[]> {
    await nextIteration();
    batch = undefined;
    return handleAll(keys);
  }

  return async (key) => {
    const keys = batch?.keys ?? [];
    batch ??= { keys, values: handleSoon(keys) };
    const position = keys.push(key) - 1;
    return (await batch.values)[position];
  };
}
