/** Definitions of the commands that list and control jobs. */
import { type Command, InvalidArgumentError, Option } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';
import { durationMs, integer } from '../../cli/option-values.ts';
import { parseSignal } from '../../system/signals.ts';
import { type JobId, parseJobId } from '../jobs/job-id.ts';
import { hostTimeoutOption, jsonOption, rshOption } from './options.ts';

export function defineJobs(program: Command): void {
  program
    .command('jobs')
    .summary('list jobs, or explain the placement of one')
    .description(
      'List the running and pending jobs that were submitted from this machine.\n\n' +
        'With JOB, show its state and explain its placement: what it requested, which nodes ' +
        'were excluded and why, and what the others would have cost. For a pending job, show ' +
        'who holds the resources that it needs.',
    )
    .argument('[JOB]', 'job ID, such as 17, newton:17 or newton:d3', jobId)
    .optionsGroup('Filters:')
    .option('--ended', 'list finished jobs, with their outcomes')
    .option(
      '--failed',
      'list failed jobs\n\nA detached job that you have killed or rerun does not count as failed.',
    )
    .option('-u, --user <USER>', 'list only the jobs of USER')
    .option('--node <NODE>', 'list only the jobs placed on NODE')
    .option(
      '-n, --limit <N>',
      'list only the last N jobs (default: 20 with --ended)',
      integer(1, 999_999),
    )
    .optionsGroup('Options:')
    .option(
      '-a, --all',
      'include jobs submitted from other nodes\n\n' +
        'Daemons do not share their job lists, so this queries each node over ssh. If a node ' +
        'does not respond, the exit status is 1.',
    )
    .addOption(jsonOption('{"jobs": [...]}', '{"job": ..., "decision": ...}'))
    .addOption(rshOption())
    .addOption(hostTimeoutOption('30s'))
    .addHelpText(
      'after',
      formatExamples(
        ['List what runs on kepler, whoever submitted it', 'dshctl jobs --all --node kepler'],
        ['Explain why job 17 got its node, or why it is pending', 'dshctl jobs 17'],
      ),
    )
    .action(async (job, options, command) => {
      const { ended, failed, user, node, limit, all } = options;
      if (job && (ended || failed || user || node || limit || all)) {
        command.error('JOB cannot be used with --all or a filter');
      }
      const { explainJob, showJobs } = await import('../jobs/command.ts');
      process.exitCode = await (job ? explainJob(job, options) : showJobs(options));
    });
}

export function defineLogs(program: Command): void {
  program
    .command('logs')
    .summary('print the output of detached jobs')
    .description(
      'Print the combined standard output and standard error of jobs started with dsh --detach. ' +
        'Logs are kept for 30 days, up to 1 GiB per job and 4 GiB for all finished jobs.',
    )
    .argument('<JOB...>', DETACHED_ID_HELP, jobIds)
    .option(
      '-f, --follow',
      'keep printing until the job ends, and exit with its status\n\n' +
        'The exit status is that of `dshctl wait`. Ctrl-C leaves the job running.',
    )
    .addHelpText(
      'after',
      formatExamples(['Start a job and follow it', 'dshctl logs -f "$(dsh --detach make test)"']),
    )
    .action(async (jobs, options) => {
      const { logs } = await import('../jobs/logs.ts');
      process.exitCode = await logs(jobs, options);
    });
}

export function defineWait(program: Command): void {
  program
    .command('wait')
    .summary('wait for detached jobs to finish')
    .description(
      'Wait until all given detached jobs have finished. Ctrl-C leaves them running.\n\n' +
        'The exit status is 0 if all succeeded, and otherwise that of the first one listed that ' +
        'failed: its own status, 128+N if signal N killed it, or 123 if it was lost.',
    )
    .argument('<JOB...>', DETACHED_ID_HELP, jobIds)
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
        ['Continue only if two jobs succeed', 'dshctl wait d3 d4 && ./report'],
        ['Wait for at most an hour', 'dshctl wait --timeout 1h newton:d3'],
      ),
    )
    .action(async (jobs, options) => {
      const { wait } = await import('../jobs/wait.ts');
      process.exitCode = await wait(jobs, options);
    });
}

export function defineKill(program: Command): void {
  program
    .command('kill')
    .summary('send a signal to jobs')
    .description(
      'Send a signal to jobs, wherever they run. Only root can signal the jobs of other users. ' +
        'For a job that was submitted from another node, use NODE:JOB.',
    )
    .argument('<JOB...>', 'job ID, such as 17, newton:17 or newton:d3', jobIds)
    .addOption(
      new Option(
        '-s, --signal <SIGNAL>',
        'signal to send, by name or number\n\nKILL also kills all descendants of the command.',
      )
        .argParser(signal)
        .default('SIGTERM' as const, 'TERM'),
    )
    .addHelpText(
      'after',
      formatExamples(
        ['Terminate two jobs', 'dshctl kill 17 newton:d3'],
        ['Kill a job that ignores SIGTERM', 'dshctl kill -s KILL 17'],
      ),
    )
    .action(async (jobs, options) => {
      const { kill } = await import('../jobs/kill.ts');
      process.exitCode = await kill(jobs, options.signal);
    });
}

export function defineRerun(program: Command): void {
  program
    .command('rerun')
    .summary('run finished detached jobs again')
    .description(
      'Run finished detached jobs again, with their original options, working directory and ' +
        'environment, and print the new job IDs. An original job keeps its log, and no longer ' +
        'counts as failed.',
    )
    .argument('[JOB...]', DETACHED_ID_HELP, jobIds)
    .option(
      '--failed',
      'rerun all failed jobs started in or below this directory\n\n' +
        'Jobs that you have killed or already rerun are skipped.',
    )
    .addOption(jsonOption('{"jobs": [{"id": ..., "rerunOf": ...}]}'))
    .addHelpText(
      'after',
      formatExamples([
        'Retry the failed runs of a parameter sweep, and wait for them',
        'dshctl rerun --failed | xargs -r dshctl wait',
      ]),
    )
    .action(async (jobs = [], options, command) => {
      if (Boolean(options.failed) === jobs.length > 0) {
        command.error('expected either JOB... or --failed');
      }
      const { rerun } = await import('../jobs/rerun.ts');
      process.exitCode = await rerun(jobs, options);
    });
}

const DETACHED_ID_HELP = 'ID of a detached job, such as d3 or newton:d3';

function jobId(text: string): JobId {
  const id = parseJobId(text);
  if (id) return id;
  throw new InvalidArgumentError('expected a job ID such as 17, newton:17 or newton:d3');
}

function jobIds(text: string, previous: readonly JobId[] = []): readonly JobId[] {
  return [...previous, jobId(text)];
}

function signal(text: string): NodeJS.Signals {
  const name = parseSignal(text);
  if (name) return name;
  throw new InvalidArgumentError('expected a signal such as TERM, KILL or 15');
}
