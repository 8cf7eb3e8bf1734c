/** The GPU table of the overview, of a node's page and of a job's page. */
import { describeGpuState, type GpuRow } from '../core/jobs/job-gpus.ts';
import { downStates } from '../core/wire/node-status.ts';
import { NodeLink, Section } from './components.tsx';
import { formatBytes, formatPercent, formatSeconds } from './format.ts';
import { jobHref } from './route.ts';
import { type Column, SortableTable } from './sortable-table.tsx';

/**
 * Renders the GPUs and their holders, or nothing if there are none. A job's page omits the holders.
 */
export function GpuSection({ gpus, isOfJob }: { gpus: readonly GpuRow[]; isOfJob?: boolean }) {
  if (gpus.length === 0) return null;
  return (
    <Section name="gpus" title="GPUs">
      <SortableTable
        caption="GPUs by node"
        columns={isOfJob ? jobColumns : clusterColumns}
        items={gpus}
        keyOf={({ name }) => name}
        rowProps={(gpu) => ({ class: describeGpuState(gpu) })}
      />
    </Section>
  );
}

const leadingColumns: readonly Column<GpuRow>[] = [
  { title: 'GPU', render: ({ node, name }) => <NodeLink name={node}>{name}</NodeLink> },
  { title: 'state', class: 'state', render: describeGpuState },
  {
    title: 'busy',
    class: 'number busy',
    render: ({ utilization }) => utilization !== undefined && formatPercent(utilization),
  },
];

const memoryColumn: Column<GpuRow> = {
  title: 'memory in use',
  class: 'number detail',
  render: ({ usedBytes, totalBytes, nodeState }) =>
    !downStates.has(nodeState) &&
    `${formatBytes(usedBytes)} ${totalBytes === 0 ? 'shared' : `of ${formatBytes(totalBytes)}`}`,
};

const modelColumn: Column<GpuRow> = { title: 'model', class: 'detail', render: (gpu) => gpu.model };

const jobColumns = [...leadingColumns, memoryColumn, modelColumn];

const clusterColumns: readonly Column<GpuRow>[] = [
  ...leadingColumns,
  { title: 'held by', class: 'detail', render: describeUsers },
  { title: 'job', class: 'detail holders', render: renderJobs },
  { ...memoryColumn, class: 'number detail optional' },
  { ...modelColumn, class: 'detail optional' },
];

function describeUsers({ user, heldSeconds }: GpuRow): string | undefined {
  const duration = heldSeconds ? ` for ${formatSeconds(heldSeconds)}` : '';
  return user.replaceAll(',', ', ') + duration || undefined;
}

/** Links the jobs that hold a GPU. Only a single job has room for its name. */
function renderJobs({ jobs }: GpuRow) {
  return jobs.map((job, index) => (
    <>
      {index > 0 && ' '}
      <a href={jobHref(job)}>{job.id}</a>
      {jobs.length === 1 && job.name && ` ${job.name}`}
    </>
  ));
}
