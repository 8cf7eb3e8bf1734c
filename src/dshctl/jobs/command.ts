/** `dshctl jobs`: lists running jobs or the last that ended, or explains one. */
import { explainChoice } from '../../core/placement/explain.ts';
import { formatTable } from '../../core/text/text-table.ts';
import type { JobReport } from '../../core/wire/control-report.ts';
import {
  createCommand,
  exitStatuses,
  failure,
  jsonOption,
  readShell,
  shellOptions,
} from '../command.ts';
import { findNode, withDaemon } from '../daemon.ts';
import { printJson, printLines } from '../output.ts';
import { describeScreen } from '../screen.ts';
import { gatherJobs, listJobs } from './list.ts';
import { isDetached, onNodesOf } from './on-node.ts';
import { endedColumns, fromColumn, isFailure, isRunning, nameOf, runningColumns } from './table.ts';

export const command = createCommand({
  options: [
    { name: 'ended', help: 'list the last jobs that have ended, and how' },
    { name: 'failed', help: 'list all jobs that have failed' },
    { name: 'lines', short: 'n', value: 'N', help: 'with --ended: list N jobs (default: 20)' },
    { name: 'user', short: 'u', value: 'NAME', help: 'list only jobs of this user' },
    { name: 'node', value: 'NODE', help: 'list only jobs on this node' },
    { name: 'all', short: 'a', help: 'ask all nodes by ssh, and list the jobs of all' },
    ...shellOptions,
    jsonOption,
  ],
  notes: `Lists jobs that this machine started, on whichever node they run. With JOB,
explains why that job got its node, or who has what it waits for.`,
  async run({ values, words: [word] }) {
    if (word !== undefined) return describeJob(word, values.json);
    const { failed, lines = failed ? '999999' : '20', user, node, all, json } = values;
    const ended = values.ended || failed;
    if (!/^[1-9][0-9]{0,5}$/.test(lines)) {
      throw failure(`-n ${lines}: expected a whole number, at least 1`, exitStatuses.misuse);
    }
    const shell = readShell(values);
    const found = await withDaemon(async (daemon) => {
      if (node !== undefined) await findNode(daemon, node);
      if (all)
        return gatherJobs(
          daemon,
          shell,
          ended ? [failed ? '--failed' : '--ended', '-n', lines] : [],
        );
      return { jobs: await listJobs(daemon), isWhole: true };
    });
    const wanted = found.jobs.filter(
      (job) =>
        isRunning(job) !== ended &&
        (!failed || isFailure(job)) &&
        (user === undefined || job.user === user) &&
        (node === undefined || job.node === node),
    );
    const jobs = ended ? wanted.toSorted(compareEnds).slice(-Number(lines)) : wanted;
    const columns = ended ? endedColumns : runningColumns;
    if (json) printJson({ jobs });
    else printLines(formatTable(all ? [fromColumn, ...columns] : columns, jobs, describeScreen()));
    return found.isWhole ? exitStatuses.done : exitStatuses.failed;
  },
});

function compareEnds(a: JobReport, b: JobReport): number {
  return b.endedSecondsAgo! - a.endedSecondsAgo!;
}

/** Prints where a job runs or how it ended, and why it got its node. */
function describeJob(word: string, isJson: boolean): Promise<number> {
  return onNodesOf([word], isJson ? ['jobs', '--json'] : ['jobs'], (number, self) =>
    withDaemon(async (daemon) => {
      const name = isDetached(number) ? `${self}:${number}` : number;
      const job = (await listJobs(daemon)).find((each) => nameOf(each) === name);
      if (!job) throw new Error(`there is no job ${name} here; see dshctl jobs --all`);
      const reply = job.job === 0 ? undefined : await daemon.explain(job.job);
      const decision = reply?.op === 'explained' ? reply.decision : undefined;
      if (isJson) printJson({ job, ...(decision && { decision }) });
      else {
        const screen = describeScreen();
        const why = decision ? explainChoice(decision, screen) : [];
        // It waits for a node, or was placed too long ago.
        if (reply?.op === 'refused') why.push(reply.reason.replace(/^job \d+/, `job ${name}`));
        printLines([...formatTable(endedColumns, [job], screen), ...why]);
      }
      return exitStatuses.done;
    }),
  );
}
