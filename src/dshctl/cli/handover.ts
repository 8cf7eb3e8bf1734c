/** Defines the commands for jobs that were handed over with `dsh --detach=NODE`. */
import type { Command } from '@commander-js/extra-typings';
import { ageMs } from '../../cli/option-values.ts';
import { formatExamples } from '../../cli/program.ts';
import { jsonOption } from './options.ts';

/** Adds `dshctl fetch`, `dshctl clean` and the hidden commands of handovers to the program. */
export function defineHandover(program: Command): void {
  defineFetch(program);
  defineClean(program);
  program.command('__handover', { hidden: true }).action(async () => {
    const { serve } = await import('../../handover/node/serve.ts');
    await serve();
  });
  program
    .command('__install <DESTINATION> <SHELL...>', { hidden: true })
    .action(async (destination, shell) => {
      const { installStandalone } = await import('../up/standalone.ts');
      await installStandalone(destination, shell);
    });
  program
    .command('__withdraw [ID...]', { hidden: true })
    .option('--force')
    .action(async (ids, options) => {
      const { withdrawJobs } = await import('../up/standalone.ts');
      await withdrawJobs(ids, options);
    });
}

function defineFetch(program: Command): void {
  program
    .command('fetch')
    .summary('copy the results of handed-over jobs to dsh-results')
    .description(
      "Copy the files that a job of dsh --detach=NODE has created or changed so far to dsh-results/JOB at the top of its project, and print that path with the number and size of the files, and with the job's state unless it has succeeded. Its directory .dsh gets the logs, and job.json. " +
        'Your own files never change. Jobs that are chained with --after share one directory. ' +
        'A later fetch updates the directory, unless it would overwrite a file that you have changed there. ' +
        'The exit status is 1 after such a conflict, or if commits, a file or a link cannot be fetched.',
    )
    .argument('<JOB...>', 'job name, or ID such as kepler:41')
    .option('--into <DIR>', 'use DIR instead of dsh-results, also in later fetches of the job')
    .addOption(jsonOption('{"jobs": [{"id": ..., "directory": ..., "state": ...}]}'))
    .addHelpText(
      'after',
      formatExamples(
        ['Get the results in dsh-results/kepler-41', 'dshctl fetch kepler:41'],
        ['Keep two runs on another disk', 'dshctl fetch --into /data/runs kepler:41 kepler:42'],
      ),
    )
    .action(async (jobs, options) => {
      const { fetchResults } = await import('../results/fetch.ts');
      process.exitCode = await fetchResults(jobs, options);
    });
}

function defineClean(program: Command): void {
  program
    .command('clean')
    .summary('delete snapshots, the log of a job, a workspace, or storage')
    .description(
      'Delete the snapshots of finished jobs whose results all have an unchanged local copy, and erase their stored environments. Jobs that are chained with --after share a snapshot, which stays until all of them can be cleaned. ' +
        'A finished job that has no snapshot, or none anymore, is deleted with its log, only if you name it. ' +
        'The workspace of dsh --sync for a project DIR, or the storage of dsh --node-dir DIR, is deleted only if you name it as HOST:DIR, and no command is using it. Without arguments, their names are listed.',
    )
    .argument('[JOB...]', 'job name, ID such as kepler:41, or HOST:DIR (default: all snapshots)')
    .option(
      '--force',
      'also delete unfetched results and commits, the files that only a workspace has, and the fetched files that a handed-over job has removed or shrunk',
    )
    .option(
      '--dry-run',
      'delete nothing; list the size and last use of each item, and whether deleting it is safe\n\n' +
        'Without arguments, this lists all snapshots, workspaces, storage, logs and trashes.',
    )
    .option(
      '--older-than <DURATION>',
      'select only what has not been used for DURATION, such as 30d\n\n' +
        "Without arguments, this also deletes workspaces and logs. The storage of `--node-dir` and a project's trash stay.",
      ageMs,
    )
    .addOption(jsonOption('{"items": [{"kind": ..., "name": ..., "isDeleted": ...}]}'))
    .addHelpText(
      'after',
      formatExamples(
        ['See what dsh stores', 'dshctl clean --dry-run'],
        ['Delete what is safe to delete, and a month old', 'dshctl clean --older-than 30d'],
        ['Discard a failed run', 'dshctl clean --force kepler:41'],
        ['Delete the storage of --node-dir target', 'dshctl clean kepler:target'],
      ),
    )
    .action(async (jobs, options) => {
      const { clean } = await import('../results/clean.ts');
      process.exitCode = await clean(jobs, options);
      const { printKeptStorage } = await import('../results/storage.ts');
      const isPlain = !options.dryRun && !options.json && options.olderThan === undefined;
      if (jobs.length === 0 && isPlain) printKeptStorage();
    });
}
