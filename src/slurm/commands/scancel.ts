/** scancel: ends jobs, or sends them a signal. */
import { parseSignal } from '../../system/signals.ts';
import { hasEnded, isLive, numberOf } from '../job.ts';
import { selectRuns } from '../job-listing.ts';
import { type OptionLists, readOptions } from '../options.ts';
import { ask, isOnSubmitHost, readCurrent } from '../scheduler-requests.ts';
import { interruptRun } from '../run-control.ts';

const options: OptionLists = {
  known: 'u|user= me n|name= jobname= p|partition= t|states= w|nodelist= s|signal= b|batch f|full',
  ignored: 'M|clusters= Q|quiet v|verbose',
  example: ['Cancel job 12', 'scancel 12'],
};

export async function scancel(words: readonly string[]): Promise<number> {
  const given = readOptions('scancel', options, words);
  const filters = ['user', 'name', 'jobname', 'partition', 'states', 'nodelist'].filter(given.has);
  // An empty variable in a script must not select all jobs.
  const isEmpty = filters.some((name) => given.list(name).length === 0);
  if (isEmpty || (filters.length + given.rest.length === 0 && !given.has('me'))) {
    throw new Error('No job identification provided');
  }
  given.read('states', (text) => /^(pending|pd|running|r)$/i.exec(text)?.[0], 'PENDING or RUNNING');
  const signal = given.read('signal', parseSignal, 'a signal such as USR1') ?? 'SIGKILL';
  const target = given.has('full') ? 'all' : given.has('batch') ? 'script' : 'steps';
  const runs = selectRuns(await readCurrent(), given.rest, given).filter(
    ({ run }) => !hasEnded(run),
  );
  const change = signal === 'SIGKILL' ? 'cancel' : ({ signal, target } as const);
  if (runs.length === 0) return 0;
  try {
    // The youngest first, or they would start in the place of the others.
    return await ask({ type: 'change', change, numbers: runs.map(numberOf).toReversed() });
  } catch (error) {
    // It may be this job that has filled the disk.
    const live = runs.filter(({ run }) => isOnSubmitHost && change === 'cancel' && isLive(run));
    for (const each of live) interruptRun(each);
    if (live.length < runs.length) throw error;
    return 0;
  }
}
