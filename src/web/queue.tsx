/** The queue view: running, pending and finished jobs, in the same order as in `dshctl jobs`. */
import { describeArrays } from '../core/jobs/array-progress.ts';
import { countJobs, elapsedSeconds, isFinished, jobKey } from '../core/jobs/job-state.ts';
import type { JobReport } from '../core/wire/control-report.ts';
import { Badge, NodeLink, Section } from './components.tsx';
import {
  describeJobStatus,
  formatJobResources,
  formatInteger,
  formatPercent,
  formatSeconds,
} from './format.ts';
import type { Model } from './model.ts';
import { useViewState } from './navigation.ts';
import { jobHref } from './route.ts';
import { type Column, SortableTable } from './sortable-table.tsx';
import { Timeline } from './timeline.tsx';

const INITIAL_ROWS_PER_GROUP = 15;

/** Renders the job counts, a table that the user can filter, and the timeline. */
export function QueueView({ self, jobs }: Pick<Model, 'self' | 'jobs'>) {
  const [filter, setFilter] = useViewState('filter', '');
  const [limit, setLimit] = useViewState('limit', INITIAL_ROWS_PER_GROUP);
  const wanted = filter.trim().toLowerCase();
  const matching = jobs.filter(({ id, user, state, node, name = '', command }) =>
    [id, user, state, node, name, command].some((text) => text.toLowerCase().includes(wanted)),
  );
  const rows = limitGroups(matching, limit);
  const omitted = matching.length - rows.length;
  const counts = (['running', 'pending', 'succeeded', 'failed'] as const).map(
    (state) => `${formatInteger(countJobs(matching, state))} ${state}`,
  );
  return (
    <Section name="jobs" title={`Jobs from ${self}`}>
      <div class="tools">
        <span>{counts.join(', ')}</span>
        <label>
          Filter{' '}
          <input
            type="search"
            value={filter}
            onInput={(event) => setFilter(event.currentTarget.value)}
          />
        </label>
        {omitted > 0 && (
          <button onClick={() => setLimit(limit * 4)}>
            Show more ({formatInteger(omitted)} hidden)
          </button>
        )}
      </div>
      <p class="arrays">{describeArrays(matching).slice(0, limit).join('\n')}</p>
      {rows.length === 0 && wanted && <p class="muted">No job matches the filter.</p>}
      {rows.length > 0 && (
        <SortableTable caption="Jobs" columns={listColumns(jobs)} items={rows} keyOf={jobKey} />
      )}
      <Timeline jobs={matching} />
    </Section>
  );
}

/** Takes the first jobs of each group, so that a long queue does not hide the groups after it. */
function limitGroups(jobs: readonly JobReport[], limit: number): JobReport[] {
  const counts = new Map<string, number>();
  return jobs.filter((job) => {
    const group = getGroup(job);
    counts.set(group, (counts.get(group) ?? 0) + 1);
    return counts.get(group)! <= limit;
  });
}

function getGroup(job: JobReport): string {
  if (isFinished(job)) return 'finished';
  if (!job.position) return job.state;
  return `${job.state} in the ${job.gpus ? 'GPU' : 'CPU'} queue`;
}

function listColumns(jobs: readonly JobReport[]): Column<JobReport>[] {
  const hasGpus = jobs.some(({ gpuUtilization }) => gpuUtilization !== undefined);
  return columns.filter((column) => hasGpus || column !== gpuColumn);
}

const gpuColumn: Column<JobReport> = {
  title: 'GPU busy',
  class: 'number busy',
  render: ({ gpuUtilization }) => gpuUtilization !== undefined && formatPercent(gpuUtilization),
};

const columns: readonly Column<JobReport>[] = [
  { title: 'job', render: (job) => <a href={jobHref(job)}>{job.id}</a> },
  { title: 'user', render: ({ user }) => user },
  { title: 'state', render: ({ state }) => <Badge state={state} /> },
  {
    title: 'position',
    render: (job) => job.position && `${job.gpus ? 'GPU' : 'CPU'} #${job.position}`,
  },
  { title: 'node', render: ({ node }) => <NodeLink name={node} /> },
  gpuColumn,
  { title: 'name or command', class: 'command', render: ({ name, command }) => name || command },
  { title: 'reason or outcome', class: 'status', render: describeJobStatus },
  { title: 'resources', class: 'number optional', render: formatJobResources },
  {
    title: 'elapsed',
    class: 'number optional',
    render: (job) => formatSeconds(elapsedSeconds(job)),
  },
];
