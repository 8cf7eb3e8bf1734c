/** Defines the commands that list and control jobs. */
import { type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { durationMs, integer } from '../../cli/option-values.ts';
import { parseSignal } from '../../os/processes/signals.ts';
import type { JobId } from '../../core/detached/job-id.ts';
import { printJson } from '../../cli/output.ts';
import { hostTimeoutOption, jsonOption, rshOption } from './options.ts';

/** Adds `dshctl jobs` to the program. */
export function defineJobs(program: Command): void {
  const jobs = program
    .command('jobs')
    .summary('list jobs, or explain the placement of one')
    .description(
      'List the running and pending jobs that were submitted from the local node. ' +
        'Detached and batch jobs have IDs such as 41, array tasks 41_4, jobs that were handed over newton:41, jobs of other users ben/41, and foreground commands f17. ' +
        'Wherever a JOB is expected, its --name works too. If several jobs have that name, jobs and logs take the newest, and other commands refuse.\n\n' +
        "With JOB, show that job's state, GPUs, command, directory and last output, and explain its placement: what it requested, which " +
        'nodes were excluded and why, and the placement cost of each eligible node. For a ' +
        'pending job, show who holds the resources that it needs. For an array, list its tasks.',
    )
    .argument('[JOB]', JOB_HELP);
  addFilterOptions(jobs)
    .optionsGroup('Options:')
    .option(
      '-a, --all',
      'include jobs submitted from other nodes\n\n' +
        'Daemons do not share their job lists, so this queries each node over ssh. If a node ' +
        'is down or does not respond, the exit status is 1. Jobs of other clusters and of unreachable callers ' +
        'cannot be listed; the CPUs and memory that they hold are summarized on standard error.',
    )
    .addOption(jsonOption('{"jobs": [...]}', '{"job": ..., "decision": ...}'))
    .addOption(rshOption())
    .addOption(hostTimeoutOption('30s'))
    .addHelpText(
      'after',
      formatExamples(
        [
          'List the jobs on kepler, wherever they were submitted',
          'dshctl jobs --all --node kepler',
        ],
        ['Explain the placement of job 17, or why it is pending', 'dshctl jobs 17'],
      ),
    )
    .action(async (job, options, command) => {
      const { finished, failed, user, node, limit, all } = options;
      if (job !== undefined && (finished || failed || user || node || limit || all)) {
        command.error('JOB cannot be used with --all or a filter');
      }
      if (job !== undefined) {
        const { selectJobs } = await import('../jobs/job-selection.ts');
        const { printJobExplanation } = await import('../jobs/explain.ts');
        const [id] = await selectJobs([job], 'newest');
        process.exitCode = await printJobExplanation(id!, options);
      } else {
        const { showJobs } = await import('../jobs/command.ts');
        process.exitCode = await showJobs(options);
      }
    });
  defineRecords(program);
}

function addFilterOptions<Args extends unknown[]>(jobs: Command<Args>) {
  return jobs
    .optionsGroup('Filters:')
    .option('--finished', 'list finished jobs, with their outcomes, CPU time and peak memory')
    .option(
      '--failed',
      'list failed jobs\n\nA detached job that you have killed does not count as failed.',
    )
    .option('-u, --user <USER>', 'list only the jobs of USER')
    .option('--node <NODE>', 'list only the jobs placed on NODE')
    .option(
      '-n, --limit <N>',
      'list only the last N jobs (default: 20 with --finished)',
      integer(1, 999_999),
    );
}

/** Adds the hidden command that other nodes poll for the jobs that they have handed over. */
function defineRecords(program: Command): void {
  program.command('__records <ID...>', { hidden: true }).action(async (ids) => {
    const { listRecords } = await import('../jobs/list.ts');
    printJson(await listRecords(ids));
  });
}

/** Adds `dshctl logs` to the program. */
export function defineLogs(program: Command): void {
  program
    .command('logs')
    .summary('print the output of detached jobs')
    .description(
      'Print the combined standard output and standard error of jobs started with dsh --detach. ' +
        'For a batch job, print its output file. A log stays until you delete its job with dshctl clean. ' +
        'If the node of a handed-over job is gone, print the copy that dshctl fetch has made.',
    )
    .argument('[JOB...]', `${DETACHED_JOB_HELP} (default: your latest job)`)
    .option(
      '-f, --follow',
      'print new output until the job finishes, and exit with its exit status\n\n' +
        'The exit status is the same as for `dshctl wait`. Ctrl-C leaves the job running.',
    )
    .option(
      '-n, --lines <N>',
      'start N lines before the end of each log\n\n' +
        'The rest is neither read nor transferred. Once a line exceeds 64 KiB, as that of a progress bar does, each of its carriage returns counts as the end of a line.',
      integer(0, 999_999_999),
    )
    .option('--label', 'start each line with the task ID (default for several array tasks)')
    .addHelpText(
      'after',
      formatExamples(
        ['Follow your latest job', 'dshctl logs -f'],
        ['Show the end of a named job', 'dshctl logs -n 20 train'],
      ),
    )
    .action(async (jobs, options) => {
      const { selectLatestJob, selectOwnJobs } = await import('../jobs/job-selection.ts');
      const { logs } = await import('../jobs/logs.ts');
      const ids = jobs.length > 0 ? await selectOwnJobs(jobs, 'newest') : [await selectLatestJob()];
      process.exitCode = await logs(ids, options);
    });
}

/** Adds `dshctl wait` to the program. */
export function defineWait(program: Command): void {
  program
    .command('wait')
    .summary('wait for detached jobs to finish')
    .description(
      'Wait until all given detached jobs have finished. Ctrl-C leaves them running. The progress of an array goes to standard error.\n\n' +
        'The exit status is 0 if all jobs succeeded. If any failed, the first failed job on the ' +
        "command line determines the exit status: it is that job's own exit status, 128+N if " +
        'signal N killed the job, or 123 if dsh lost track of the job, as when its node reboots.',
    )
    .argument('[JOB...]', DETACHED_JOB_HELP)
    .option(
      '-a, --all',
      'wait for all of your unfinished detached jobs, and count those that this shell has submitted\n\n' +
        'A job that the calling shell or script has submitted or rerun counts even if it has already finished, until `wait` has reported its outcome to that shell.',
    )
    .option(
      '--timeout <DURATION>',
      'give up after DURATION, and exit with status 124\n\n' +
        'The jobs keep running. A DURATION of 0 only checks whether they have finished.',
      durationMs,
    )
    .addOption(jsonOption('{"jobs": [{"id": ..., "state": ..., "status": ...}]}'))
    .addHelpText(
      'after',
      formatExamples(
        ['Continue only if two jobs succeed', 'dshctl wait 41 42 && ./report'],
        ['Wait for at most an hour', 'dshctl wait --timeout 1h newton:41'],
      ),
    )
    .action(async (jobs, options, command) => {
      expectJobsOrAll(command, jobs, options);
      const { runWaitCommand } = await import('../jobs/wait.ts');
      process.exitCode = await runWaitCommand(await selectExactJobs(jobs), options);
    });
}

/** Adds `dshctl kill` to the program. */
export function defineKill(program: Command): void {
  program
    .command('kill')
    .summary('send a signal to jobs')
    .description(
      'Send a signal to jobs, wherever they run. TERM, INT and KILL also cancel a detached job. ' +
        'Each user numbers their own detached jobs, so root must use sudo -u for those of others. ' +
        'For a job submitted from another node, put the name of that node before the ID, as in ' +
        'newton:17.',
    )
    .argument('[JOB...]', JOB_HELP)
    .option('-a, --all', 'signal all of your jobs that dshctl jobs lists, also foreground ones')
    .addOption(
      new Option(
        '-s, --signal <SIGNAL>',
        'signal to send, by name or number\n\nTERM and KILL end all processes of the job, and KILL follows TERM after the grace period ($DSH_GRACE of the job, or 60s). Other signals reach only the command, as with kill(1), so a shell script defers INT until its current program exits. Those that dsh cannot forward, such as STOP, are refused.',
      )
        .argParser(parseSignalArgument)
        .default('SIGTERM' as const, 'TERM'),
    )
    .addHelpText(
      'after',
      formatExamples(
        ['Terminate two jobs', 'dshctl kill f17 newton:41'],
        ['Kill a job without a grace period', 'dshctl kill -s KILL 17'],
      ),
    )
    .action(async (jobs, options, command) => {
      expectJobsOrAll(command, jobs, options);
      const { kill } = await import('../jobs/kill.ts');
      process.exitCode = await kill(await selectExactJobs(jobs), options.signal);
    });
}

/** Adds `dshctl rerun` to the program. */
export function defineRerun(program: Command): void {
  program
    .command('rerun')
    .summary('run finished detached jobs again')
    .description(
      'Run finished detached jobs again, with their original options, working directory and ' +
        'environment, and print their IDs. A job keeps its ID, and appends to its log. ' +
        'A handed-over job whose submitted files have changed since needs --update or --frozen.',
    )
    .argument('[JOB...]', DETACHED_JOB_HELP)
    .option(
      '--failed',
      'rerun only the failed and canceled tasks of each JOB; without JOB, all failed jobs started ' +
        'in or below the current directory\n\nA job that you have killed is rerun only if you name it.',
    )
    .option(
      '--update',
      "send the project's changes into the snapshot first, and also rerun the jobs that wait for JOB\n\n" +
        'A changed environment is sent too, so activate it. Results stay. This is refused while a task in the snapshot is unfinished, and if an edit would replace a result.',
    )
    .addOption(
      new Option(
        '--frozen',
        'run the code in the snapshot, although the project has changed',
      ).conflicts('update'),
    )
    .addOption(new Option('--skip-canceled').implies({ failed: true }).hideHelp())
    .addOption(jsonOption('{"jobs": [{"id": ...}]}'))
    .addHelpText(
      'after',
      formatExamples(
        [
          'Resume an array without repeating its successful tasks, and wait for it',
          'dshctl rerun --failed 41 && dshctl wait 41',
        ],
        ['Continue a handed-over sweep after a fix', 'dshctl rerun --failed --update kepler:41'],
      ),
    )
    .action(async (jobs, options, command) => {
      if (!options.failed && jobs.length === 0) command.error('expected JOB... or --failed');
      const { rerun } = await import('../jobs/rerun.ts');
      process.exitCode = await rerun(await selectExactJobs(jobs), options);
    });
}

const JOB_HELP = 'job name, or ID such as 41, 41_4, f17 or newton:41';
const DETACHED_JOB_HELP = 'name or ID of a detached job, such as 41, 41_4 or newton:41';

function expectJobsOrAll(
  command: Pick<Command, 'error'>,
  jobs: readonly string[],
  { all = false },
): void {
  const hasJobs = jobs.length > 0;
  if (hasJobs === all) command.error('expected either JOB... or --all');
}

/** Returns the jobs that the arguments of a command refer to. Throws for an ambiguous name. */
async function selectExactJobs(words: readonly string[]): Promise<JobId[]> {
  const { selectOwnJobs } = await import('../jobs/job-selection.ts');
  return selectOwnJobs(words, 'refuse');
}

/**
 * Matches the signals that would act on a job's client instead of its command; see
 * `native/client/process/signals.h`.
 */
const UNFORWARDED_SIGNALS = /^SIG(?:STOP|TTIN|TTOU|CHLD|URG|PIPE|WINCH|SEGV|BUS|FPE|ILL|STKFLT)$/;

function parseSignalArgument(text: string): NodeJS.Signals {
  const name = parseSignal(text);
  if (!name) throw new InvalidArgumentError('expected a signal such as TERM, KILL or 15');
  if (!UNFORWARDED_SIGNALS.test(name)) return name;
  throw new InvalidArgumentError('dsh cannot forward this signal; use one such as TERM or USR1');
}
