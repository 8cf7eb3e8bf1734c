/**
 * Implements scontrol, which shows, requeues, holds and releases jobs. It acts on _runs_: a run is
 * an ordinary job or one index of a job array.
 */
import { rawJobId } from '../job.ts';
import { describeRuns, type RunFields, selectRuns } from '../job-listing.ts';
import { type OptionTable, parseOptions } from '../options.ts';
import { sendRequest, readCurrentSpool } from '../scheduler-requests.ts';
import { ARRAY_TASKS_MAX, parseHosts } from '../value-formats.ts';
import { MIN_JOB_AGE_MS } from './squeue.ts';

const optionTable: OptionTable = {
  supported: 'o|oneliner',
  ignored: 'd|details a|all M|clusters= Q|quiet',
  example: ['Show the details of job 12', 'scontrol show job 12'],
};

/** Runs scontrol and returns its exit status or the lines to print. */
export async function scontrol(args: readonly string[]): Promise<number | readonly string[]> {
  const options = parseOptions('scontrol', optionTable, args);
  const [verb, ...rest] = options.operands.flatMap((operand) => operand.split('='));
  const topic = verb === 'show' ? (rest.shift() ?? '').toLowerCase() : '';
  const hosts =
    /^hostnames?$/.test(topic) && parseHosts(rest[0] ?? process.env['SLURM_JOB_NODELIST'] ?? '');
  if (hosts) return hosts;
  if (topic === 'config')
    return [
      'ClusterName = dsh',
      `MaxArraySize = ${ARRAY_TASKS_MAX}`,
      `MinJobAge = ${MIN_JOB_AGE_MS / 1000} sec`,
    ];
  const isChange = (verb === 'requeue' || verb === 'hold' || verb === 'release') && rest.length > 0;
  if (!isChange && !/^job(s|id)?$/.test(topic)) {
    throw new Error(
      'expected show job, show hostnames, show config, or requeue, hold or release with a job',
    );
  }
  const contents = await readCurrentSpool();
  const runs = selectRuns(contents, rest, options);
  if (runs.length === 0 && rest.length > 0) throw new Error('Invalid job id specified');
  if (isChange) {
    // A job may requeue itself, which sends SIGTERM to this process too. Ignore the signal, so that
    // the command still succeeds.
    process.on('SIGTERM', () => {});
    return sendRequest({ type: 'change', change: verb, numbers: runs.map(rawJobId) });
  }
  const visible = runs.filter(
    ({ run }) => rest.length > 0 || (run.finishedMs ?? Infinity) > Date.now() - MIN_JOB_AGE_MS,
  );
  if (visible.length === 0) return ['No jobs in the system'];
  return (await describeRuns(visible, contents))
    .map(formatJob)
    .map((lines) => (options.has('oneliner') ? lines.join(' ') : `${lines.join('\n   ')}\n`));
}

function formatJob(run: RunFields): readonly string[] {
  const arrayFields =
    run.arrayIndex === 'N/A' ? '' : ` ArrayJobId=${run.arrayId} ArrayTaskId=${run.arrayIndex}`;
  return [
    `JobId=${run.rawId}${arrayFields} JobName=${run.name}`,
    `UserId=${run.user}(${process.getuid!()})`,
    `JobState=${run.state} Reason=${run.reason.replaceAll(' ', '_')} Dependency=${run.dependency}`,
    `Restarts=${run.restarts} BatchFlag=1 ExitCode=${run.exitCode}`,
    `RunTime=${run.elapsed} TimeLimit=${run.timeLimit}`,
    `SubmitTime=${run.submit}`,
    `StartTime=${run.start} EndTime=${run.end}`,
    `Partition=${run.partition}`,
    `NodeList=${run.node || '(null)'}`,
    ...(run.node ? [`BatchHost=${run.node}`] : []),
    `NumNodes=1 NumCPUs=${run.cpus} NumTasks=${run.tasks}`,
    `TRES=${run.tres}`,
    `Command=${run.command}`,
    `WorkDir=${run.directory}`,
    `StdErr=${run.error}`,
    `StdIn=${run.input}`,
    `StdOut=${run.output}`,
    `DshJob=${run.detachedJobId}`,
    ...(run.disconnectTime ? [`DshDisconnectTime=${run.disconnectTime}`] : []),
  ];
}
