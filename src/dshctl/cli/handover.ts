/** Defines the commands for jobs that were handed over with `dsh --detach=NODE`. */
import type { Command } from '@commander-js/extra-typings';
import { formatExamples } from '../../cli/program.ts';

/** Adds `dshctl fetch`, `dshctl clean` and their hidden remote end to the program. */
export function defineHandover(program: Command): void {
  defineFetch(program);
  defineClean(program);
  program.command('__handover', { hidden: true }).action(async () => {
    const { serve } = await import('../../handover/node/serve.ts');
    await serve();
  });
}

function defineFetch(program: Command): void {
  program
    .command('fetch')
    .summary('copy the results of handed-over jobs into the project')
    .description(
      'Copy the files that a job of dsh --detach=NODE has created or changed so far, and print their names. ' +
        'A fetched file that the job has since removed is moved out of the project. ' +
        'If any file conflicts with a local one, nothing of that job is fetched. ' +
        'The exit status is 1 after a conflict, or if a file other than a link is skipped.',
    )
    .argument('<JOB...>', 'job ID, such as kepler:41')
    .option(
      '--into <DIR>',
      'copy into DIR instead of the project; several jobs get a subdirectory each',
    )
    .addHelpText(
      'after',
      formatExamples(['Compare two runs', 'dshctl fetch --into ../runs kepler:41 kepler:42']),
    )
    .action(async (jobs, { into }) => {
      const { fetchResults } = await import('../results/fetch.ts');
      process.exitCode = await fetchResults(jobs, into);
    });
}

function defineClean(program: Command): void {
  program
    .command('clean')
    .summary('delete the snapshots of handed-over jobs, a workspace, or storage')
    .description(
      'Delete the snapshots of finished jobs whose results have all been fetched. ' +
        'The workspace of dsh --sync for a project DIR, or the storage of dsh --node-dir DIR, is deleted only if you name it as HOST:DIR, and no command is using it. Without arguments, their names are listed.',
    )
    .argument('[JOB...]', 'job ID, such as kepler:41, or HOST:DIR (default: all jobs)')
    .option(
      '--force',
      'also delete unfetched results, the files that only a workspace has, and those that a fetch has moved out of the project',
    )
    .addHelpText(
      'after',
      formatExamples(
        ['Discard a failed run', 'dshctl clean --force kepler:41'],
        ['Delete the storage of --node-dir target', 'dshctl clean kepler:target'],
      ),
    )
    .action(async (jobs, options) => {
      const { clean } = await import('../results/clean.ts');
      process.exitCode = await clean(jobs, options);
      const { printKeptStorage } = await import('../results/storage.ts');
      if (jobs.length === 0) printKeptStorage();
    });
}
