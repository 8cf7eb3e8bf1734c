/** The page of one job, which shows its GPUs and explains its placement, or of one array. */
import { listJobGpus } from '../core/jobs/job-gpus.ts';
import { elapsedSeconds, isForeground } from '../core/jobs/job-state.ts';
import { shortlistColumns, summarizeDecision } from '../core/placement/explain.ts';
import type { JobReport, ShortlistedNode } from '../core/wire/control-report.ts';
import { useApi } from './api-client.ts';
import { Badge, Heading, NodeLink, Section, Stats } from './components.tsx';
import { describeJobStatus, formatJobResources, formatBytes, formatSeconds } from './format.ts';
import { GpuSection } from './gpu-section.tsx';
import type { Model } from './model.ts';
import { QueueView } from './queue.tsx';
import { formatJobPath, omitTaskRange } from './route.ts';
import { type Column, SortableTable } from './sortable-table.tsx';

/** Renders the page of the job or array whose `formatJobPath` is `name`. */
export function JobPage({ name, ...model }: Model & { name: string }) {
  const path = omitTaskRange(name);
  const job = model.jobs.find((each) => formatJobPath(each) === path);
  if (job) return <SingleJob {...model} job={job} />;
  const tasks = model.jobs.filter((each) => formatJobPath(each).startsWith(`${path}_`));
  // A foreground job's ID has no user.
  const id = path.replace(/^.*\/(?=f\d+$)/, '');
  return (
    <>
      <Heading title={`job ${id}`}>
        {tasks[0] ? `Array ${id}` : `${id} is not a recent job`}
      </Heading>
      {tasks[0] && <pre>{tasks[0].command}</pre>}
      <Hint id={id} self={model.self} />
      {tasks[0] && <QueueView self={model.self} jobs={tasks} />}
    </>
  );
}

function SingleJob({ self, nodes, staleSeconds, job }: Model & { job: JobReport }) {
  const stats = {
    name: job.name,
    user: job.user,
    node: job.node,
    resources: formatJobResources(job),
    position: job.position,
    submitted: `${formatSeconds(job.placedSecondsAgo)} ago`,
    elapsed: formatSeconds(elapsedSeconds(job)),
    attempts: job.attempts,
    'CPU time': job.cpuSeconds && formatSeconds(job.cpuSeconds),
    'peak memory': job.peakMemoryBytes && formatBytes(job.peakMemoryBytes),
    status: describeJobStatus(job),
  };
  return (
    <>
      <Heading title={`job ${job.id}`}>
        Job {job.id} <Badge state={job.state} />
      </Heading>
      <pre>{job.command}</pre>
      <Stats values={stats} />
      <Hint id={job.id} self={self} />
      <GpuSection gpus={listJobGpus(job, nodes)} isOfJob />
      {job.job > 0 && !staleSeconds && <Placement job={job} />}
    </>
  );
}

/** Says where to find what dshd does not know, or does not show to every user of the page. */
function Hint({ id, self }: { id: string; self: string }) {
  const content = isForeground({ id }) ? 'its details' : 'its log and the reason for a failure';
  return (
    <p class="muted">
      For {content}, its owner runs <code>dshctl jobs {id}</code> on {self}.
    </p>
  );
}

function Placement({ job: report }: { job: JobReport }) {
  const { id, job, state } = report;
  // What a pending job waits for can change with every poll, and each poll makes new reports.
  const response = useApi('explain', `/${job}`, state === 'pending' ? report : state);
  if ('error' in response) {
    // The daemon names the job without its user, or by the number of its placement.
    return <p class="muted">{response.error.replace(/^job \S+?(?=:? )/, () => `job ${id}`)}</p>;
  }
  const { shortlist, node: chosen } = response.decision;
  const [verdict, ...details] = summarizeDecision(response.decision, id);
  const maxCost = Math.max(...shortlist.map(({ cost }) => cost ?? 0), Number.MIN_VALUE);
  return (
    <Section name="placement" title="Placement">
      <p class="verdict">{verdict}</p>
      <SortableTable
        caption="Candidate nodes, best first"
        columns={columns}
        items={shortlist}
        keyOf={({ node }) => node}
        rowProps={({ node, cost }) => ({
          class: node === chosen ? 'chosen' : '',
          style: `--share: ${((cost ?? 0) / maxCost) * 100}%`,
        })}
      />
      <p class="muted">{details.join('\n')}</p>
    </Section>
  );
}

const columns = shortlistColumns.map<Column<ShortlistedNode>>(({ title, isNumber, text }) => ({
  title,
  class: isNumber ? `number ${title}` : '',
  render: title === 'node' ? ({ node }) => <NodeLink name={node} /> : text,
}));
