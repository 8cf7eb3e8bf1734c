/** Implements scontrol, which shows, requeues, holds and releases jobs. */
import { ARRAY_TASKS_MAX } from '../../core/detached/array-indices.ts';
import { type JobTask, listTasks } from '../../core/detached/job.ts';
import { describeRow, type JobFields, selectJobs } from '../job-listing.ts';
import { callService } from '../job.ts';
import { type OptionTable, type ParsedOptions, parseOptions } from '../options.ts';
import { parseHosts } from '../../core/cluster/host-list.ts';
import { MIN_JOB_AGE_MS } from './squeue.ts';

const optionTable: OptionTable = {
  supported: 'o|oneliner',
  ignored: 'd|details a|all M|clusters= Q|quiet',
  example: ['Show the details of job 12', 'scontrol show job 12'],
};

const USAGE_MESSAGE =
  'expected show job, show hostnames, show config, or requeue, hold or release with a job';

/** Runs scontrol and returns the lines to print. */
export async function scontrol(args: readonly string[]): Promise<readonly string[]> {
  const options = parseOptions('scontrol', optionTable, args);
  const [verb, ...rest] = options.operands.flatMap((operand) => operand.split('='));
  if (verb === 'show') return show(rest, options);
  const isChange = verb === 'requeue' || verb === 'hold' || verb === 'release';
  if (!isChange || rest.length === 0) throw new Error(USAGE_MESSAGE);
  return changeAndExit(verb, await selectRecentTasks(rest, options));
}

async function show(
  [entity = '', ...operands]: readonly string[],
  options: ParsedOptions,
): Promise<readonly string[]> {
  const topic = entity.toLowerCase();
  if (/^job(s|id)?$/.test(topic)) {
    return formatJobs(await selectRecentTasks(operands, options), options);
  }
  if (/^hostnames?$/.test(topic)) {
    const hosts = parseHosts(operands[0] ?? process.env['SLURM_JOB_NODELIST'] ?? '');
    if (hosts) return hosts;
  }
  if (topic === 'config') {
    return [
      'ClusterName = dsh',
      `MaxArraySize = ${ARRAY_TASKS_MAX}`,
      `MinJobAge = ${MIN_JOB_AGE_MS / 1000} sec`,
    ];
  }
  throw new Error(USAGE_MESSAGE);
}

async function selectRecentTasks(
  ids: readonly string[],
  options: ParsedOptions,
): Promise<readonly JobTask[]> {
  const tasks = listTasks(await selectJobs(ids, options, Date.now() - MIN_JOB_AGE_MS));
  if (tasks.length === 0 && ids.length > 0) throw new Error('Invalid job id specified');
  return tasks;
}

async function changeAndExit(
  verb: 'requeue' | 'hold' | 'release',
  tasks: readonly JobTask[],
): Promise<never> {
  if (tasks.some(({ job }) => job.batch?.owner)) {
    throw new Error(`cannot ${verb} a job that srun has started`);
  }

  // A job may requeue itself, which sends SIGTERM to this process too. Ignore the signal, so that
  // the command still succeeds.
  process.on('SIGTERM', () => {});
  await callService({
    op: 'change',
    change: verb,
    ids: tasks.map(({ task }) => String(task.number)),
  });
  // A normal exit would restore the signal's default action a few milliseconds too early.
  process.exit(0);
}

function formatJobs(tasks: readonly JobTask[], options: ParsedOptions): readonly string[] {
  if (tasks.length === 0) return ['No jobs in the system'];
  return tasks
    .map(describeRow)
    .map(formatJob)
    .map((lines) => (options.has('oneliner') ? lines.join(' ') : `${lines.join('\n   ')}\n`));
}

function formatJob(job: JobFields): readonly string[] {
  const arrayFields =
    job.arrayIndex === 'N/A' ? '' : ` ArrayJobId=${job.arrayId} ArrayTaskId=${job.arrayIndex}`;
  return [
    `JobId=${job.rawId}${arrayFields} JobName=${job.name}`,
    `UserId=${job.user}(${process.getuid!()})`,
    `JobState=${job.state} Reason=${job.reason.replaceAll(' ', '_')} Dependency=${job.dependency}`,
    `Restarts=${job.restarts} BatchFlag=1 ExitCode=${job.exitCode}`,
    `RunTime=${job.elapsed} TimeLimit=${job.timeLimit}`,
    `SubmitTime=${job.submit}`,
    `StartTime=${job.start} EndTime=${job.end}`,
    `Partition=${job.partition}`,
    `NodeList=${job.node || '(null)'}`,
    ...(job.node ? [`BatchHost=${job.node}`] : []),
    `NumNodes=1 NumCPUs=${job.cpus} NumTasks=${job.tasks}`,
    `TRES=${job.tres}`,
    `Command=${job.command}`,
    `WorkDir=${job.directory}`,
    `StdErr=${job.error}`,
    `StdIn=${job.input}`,
    `StdOut=${job.output}`,
    ...(job.disconnectTime ? [`DshDisconnectTime=${job.disconnectTime}`] : []),
  ];
}
