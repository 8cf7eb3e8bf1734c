/** scontrol: shows a job, puts it back into the queue, or holds it there. */
import { numberOf } from '../job.ts';
import { describeRuns, type Facts, selectRuns } from '../job-listing.ts';
import { type OptionLists, readOptions } from '../options.ts';
import { ask, readCurrent } from '../scheduler-requests.ts';
import { ARRAY_TASKS_MAX, parseHosts } from '../value-formats.ts';
import { SHOWN_MS } from './squeue.ts';

const options: OptionLists = {
  known: 'o|oneliner',
  ignored: 'd|details a|all M|clusters= Q|quiet',
  example: ['Show the details of job 12', 'scontrol show job 12'],
};

export async function scontrol(words: readonly string[]): Promise<number | readonly string[]> {
  const given = readOptions('scontrol', options, words);
  const [verb, ...rest] = given.rest.flatMap((word) => word.split('='));
  const topic = verb === 'show' ? (rest.shift() ?? '').toLowerCase() : '';
  const hosts =
    /^hostnames?$/.test(topic) && parseHosts(rest[0] ?? process.env['SLURM_JOB_NODELIST'] ?? '');
  if (hosts) return hosts;
  if (topic === 'config')
    return [
      'ClusterName = dsh',
      `MaxArraySize = ${ARRAY_TASKS_MAX}`,
      `MinJobAge = ${SHOWN_MS / 1000} sec`,
    ];
  const isChange = (verb === 'requeue' || verb === 'hold' || verb === 'release') && rest.length > 0;
  if (!isChange && !/^job(s|id)?$/.test(topic)) {
    throw new Error(
      'expected show job, show hostnames, show config, or requeue, hold or release with a job',
    );
  }
  const queue = await readCurrent();
  const runs = selectRuns(queue, rest, given);
  if (runs.length === 0 && rest.length > 0) throw new Error('Invalid job id specified');
  if (isChange) {
    // A job may requeue itself, and this command must then still succeed.
    process.on('SIGTERM', () => {});
    return ask({ type: 'change', change: verb, numbers: runs.map(numberOf) });
  }
  const shown = runs.filter(
    ({ run }) => rest.length > 0 || (run.endedMs ?? Infinity) > Date.now() - SHOWN_MS,
  );
  if (shown.length === 0) return ['No jobs in the system'];
  return describeRuns(shown, queue)
    .map(listLines)
    .map((lines) => (given.has('oneliner') ? lines.join(' ') : `${lines.join('\n   ')}\n`));
}

function listLines(run: Facts): readonly string[] {
  const ofArray = run.index === 'N/A' ? '' : ` ArrayJobId=${run.arrayId} ArrayTaskId=${run.index}`;
  return [
    `JobId=${run.number}${ofArray} JobName=${run.name}`,
    `UserId=${run.user}(${process.getuid!()})`,
    `JobState=${run.state} Reason=${run.reason.replaceAll(' ', '_')} Dependency=${run.dependency}`,
    `Restarts=${run.restarts} BatchFlag=1 ExitCode=${run.exitCode}`,
    `RunTime=${run.elapsed} TimeLimit=${run.limit}`,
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
    `DshJob=${run.detached}`,
  ];
}
