/** The page of one job, which shows its GPUs and explains its placement. */
import { listJobGpus } from '../core/jobs/job-gpus.ts';
import { elapsedSeconds } from '../core/jobs/job-state.ts';
import { shortlistColumns, summarizeDecision } from '../core/placement/explain.ts';
import type { JobReport, ShortlistedNode } from '../core/wire/control-report.ts';
import { useApi } from './api-client.ts';
import { Badge, Heading, NodeLink, Section, Stats } from './components.tsx';
import { describeJobStatus, formatJobResources, formatBytes, formatSeconds } from './format.ts';
import { GpuSection } from './gpu-section.tsx';
import type { Model } from './model.ts';
import { formatJobPath } from './route.ts';
import { type Column, SortableTable } from './sortable-table.tsx';

/** Renders the page of the job whose `formatJobPath` is `name`. */
export function JobPage({ nodes, jobs, name }: Model & { name: string }) {
  const job = jobs.find((each) => formatJobPath(each) === name);
  if (!job) return <Heading title="unknown job">Not a recent job; try dshctl jobs ID</Heading>;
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
      <GpuSection gpus={listJobGpus(job, nodes)} isOfJob />
      {job.job > 0 && <Placement {...job} />}
    </>
  );
}

function Placement({ id, job, state }: JobReport) {
  const response = useApi('explain', `/${job}`, state);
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
