/** `dshctl repeat`: starts detached jobs again, as they were called. */
import {
  type DetachedJob,
  dismiss,
  hasFailed,
  listDetachedJobs,
  readDetachedJob,
  readWords,
  startDetached,
  undoDismissal,
  withLogin,
} from '../../node/detached.ts';
import { createCommand, exitStatuses, failure } from '../command.ts';
import { printLines, say } from '../output.ts';
import { onNodesOf } from './on-node.ts';

export const command = createCommand({
  options: [{ name: 'failed', help: 'repeat all that failed in this directory or below' }],
  notes: `A job gets its options, directory and variables again, and a new name. The old
one keeps its output, and no longer counts as failed.`,
  async run({ values: { failed }, words }) {
    if (failed === words.length > 0) {
      throw failure('repeat: expected either JOB... or --failed', exitStatuses.misuse);
    }
    if (!failed) return onNodesOf(words, ['repeat'], async (name) => repeat(name));
    const jobs = listDetachedJobs().filter(hasFailed).filter(isFromHere);
    if (jobs.length === 0) say('no detached job has failed in this directory');
    return Math.max(exitStatuses.done, ...jobs.map(repeatOnce));
  },
});

function isFromHere(job: DetachedJob): boolean {
  const [directory] = readWords(job, 'directory');
  return `${directory}/`.startsWith(process.cwd().replace(/\/?$/, '/'));
}

/** Another dshctl may be repeating the same jobs. */
function repeatOnce(job: DetachedJob): number {
  const status = dismiss(job) ? repeat(job.name) : exitStatuses.done;
  if (status !== exitStatuses.done) undoDismissal(job);
  return status;
}

function repeat(name: string): number {
  const reason = startAgain(readDetachedJob(name));
  if (reason === undefined) return exitStatuses.done;
  say(`job ${name}: ${reason}`);
  return exitStatuses.failed;
}

/** Returns the reason if it cannot. */
function startAgain(job: DetachedJob | undefined): string | undefined {
  if (!job) return 'there is no such detached job; see dshctl jobs --ended';
  if (job.state.kind === 'running') return 'it has not ended';
  const [call, variables] = [readWords(job, 'call'), readWords(job, 'environment')];
  const [directory] = readWords(job, 'directory');
  if (directory === undefined || [...call, ...variables].join('').includes('\uFFFD')) {
    return 'its call is lost, or is not in UTF-8; start it by hand';
  }
  const environment = Object.fromEntries(
    variables.map((each) => each.split(/=(.*)/s, 2)),
  ) as NodeJS.ProcessEnv;
  process.umask(readWords(job, 'umask')[0] ?? '077');
  const started = startDetached(call, directory, withLogin(environment, process.env));
  if (!started.ok) return started.reason;
  dismiss(job);
  printLines([started.value]);
  return undefined;
}
