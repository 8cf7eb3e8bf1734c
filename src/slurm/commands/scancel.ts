/**
 * Implements scancel, which cancels or signals jobs. It acts on _runs_: a run is an ordinary job or
 * one index of a job array.
 */
import { parseSignal } from '../../system/signals.ts';
import { isFinished, isDispatched, rawJobId } from '../job.ts';
import { selectRuns } from '../job-listing.ts';
import { type OptionTable, parseOptions } from '../options.ts';
import { sendRequest, isOnSubmittingNode, readCurrentSpool } from '../scheduler-requests.ts';
import { sendSigtermToRun } from '../run-control.ts';

const optionTable: OptionTable = {
  supported:
    'u|user= me n|name= jobname= p|partition= t|states= w|nodelist= s|signal= b|batch f|full',
  ignored: 'M|clusters= Q|quiet v|verbose',
  example: ['Cancel job 12', 'scancel 12'],
};

/** Runs scancel and returns its exit status. */
export async function scancel(args: readonly string[]): Promise<number> {
  const options = parseOptions('scancel', optionTable, args);
  const filters = ['user', 'name', 'jobname', 'partition', 'states', 'nodelist'].filter(
    options.has,
  );
  // An empty shell variable in a script must not select all jobs.
  const hasEmptyFilter = filters.some((name) => options.list(name).length === 0);
  if (hasEmptyFilter || (filters.length + options.operands.length === 0 && !options.has('me'))) {
    throw new Error('No job identification provided');
  }
  options.read(
    'states',
    (text) => /^(pending|pd|running|r)$/i.exec(text)?.[0],
    'PENDING or RUNNING',
  );
  const signal = options.read('signal', parseSignal, 'a signal such as USR1') ?? 'SIGKILL';
  const target = options.has('full') ? 'all' : options.has('batch') ? 'script' : 'steps';
  const runs = selectRuns(await readCurrentSpool(), options.operands, options).filter(
    ({ run }) => !isFinished(run),
  );
  const change = signal === 'SIGKILL' ? 'cancel' : ({ signal, target } as const);
  if (runs.length === 0) return 0;
  try {
    // Cancel the newest runs first. Otherwise pending runs would start as the older ones free their
    // resources.
    return await sendRequest({ type: 'change', change, numbers: runs.map(rawJobId).toReversed() });
  } catch (error) {
    // The request may have failed because one of these jobs has filled the disk that holds the
    // spool (the directory of job records). Signal the runs directly, which needs no disk space.
    const directlyCancelableRuns = runs.filter(
      ({ run }) => isOnSubmittingNode && change === 'cancel' && isDispatched(run),
    );
    for (const jobRun of directlyCancelableRuns) sendSigtermToRun(jobRun);
    if (directlyCancelableRuns.length < runs.length) throw error;
    return 0;
  }
}
