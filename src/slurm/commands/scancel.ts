/** scancel: ends jobs, or sends them a signal. */
import { parseSignal } from '../../node/signals.ts';
import { hasEnded, numberOf } from '../job.ts';
import { selectRuns } from '../listing.ts';
import { readOptions } from '../options.ts';
import { ask, readCurrent } from '../requests.ts';

const options = {
  known: 'u|user= me n|name= jobname= p|partition= t|states= w|nodelist= s|signal= b|batch f|full',
  ignored: 'M|clusters= Q|quiet v|verbose',
};

export async function scancel(words: readonly string[]): Promise<number> {
  const given = readOptions('scancel', options, words);
  const filters = ['user', 'name', 'jobname', 'partition', 'states', 'nodelist'].filter(given.has);
  // An empty variable in a script must not select all jobs.
  const isEmpty = filters.some((name) => given.list(name).length === 0);
  if (isEmpty || (filters.length + given.rest.length === 0 && !given.has('me'))) {
    throw new Error('No job identification provided');
  }
  const signal = given.read('signal', parseSignal, 'a signal such as USR1') ?? 'SIGKILL';
  const target = given.has('full') ? 'all' : given.has('batch') ? 'script' : 'steps';
  const runs = selectRuns(await readCurrent(), given.rest, given).filter(
    ({ run }) => !hasEnded(run),
  );
  const change = signal === 'SIGKILL' ? 'cancel' : ({ signal, target } as const);
  // The youngest first, or they would start in the place of the others.
  return runs.length === 0
    ? 0
    : ask({ type: 'change', change, numbers: runs.map(numberOf).toReversed() });
}
