/** The cluster overview: totals, a heat map or table of nodes, GPUs, history and jobs. */
import { listGpuRows } from '../core/jobs/job-gpus.ts';
import { countJobs } from '../core/jobs/job-state.ts';
import { Heading, Section, Stats } from './components.tsx';
import { formatInteger, formatClusterTotals } from './format.ts';
import { GpuSection } from './gpu-section.tsx';
import { HeatMap } from './heat-map.tsx';
import { HistoryCharts } from './history-charts.tsx';
import type { Model } from './model.ts';
import { useViewState } from './navigation.ts';
import { QueueView } from './queue.tsx';
import { NodeTable } from './tables.tsx';

/** The heat map's cells are big enough for names if the cluster has at most this many nodes. */
const LABELED_NODES_MAX = 64;

/** Renders the overview page. */
export function Overview({ self, nodes, jobs, staleSeconds }: Model) {
  const [layout, layoutButtons] = useChoice('Show nodes as', ['map', 'table']);
  const [metric, metricButtons] = useChoice('Color by', ['busy', 'used', 'reserved', 'memory']);
  const pending = formatInteger(countJobs(jobs, 'pending'));
  return (
    <div class={`overview ${nodes.length <= LABELED_NODES_MAX ? 'labeled' : 'compact'}`}>
      <Heading title={self}>Cluster</Heading>
      {!staleSeconds && (
        <Stats values={{ ...formatClusterTotals(nodes), [`pending on ${self}`]: pending }} />
      )}
      <Section name="nodes" title="Nodes">
        <div class="tools">
          {layoutButtons}
          {layout === 'map' && metricButtons}
        </div>
        {layout === 'map' ? <HeatMap nodes={nodes} metric={metric} /> : <NodeTable nodes={nodes} />}
      </Section>
      <GpuSection gpus={listGpuRows(nodes, jobs)} />
      <HistoryCharts />
      <QueueView self={self} jobs={jobs} />
    </div>
  );
}

/** Returns the chosen value, and the buttons that choose it. */
function useChoice<Value extends string>(label: string, values: readonly Value[]) {
  const [chosen, choose] = useViewState(label, values[0]!);
  const buttons = (
    <div class="choice" role="group" aria-label={label}>
      <span aria-hidden="true">{label}</span>
      {values.map((value) => (
        <button aria-pressed={value === chosen} onClick={() => choose(value)}>
          {value}
        </button>
      ))}
    </div>
  );
  return [chosen, buttons] as const;
}
