/** The jobs of the last ten minutes as bars, in one row per node and colored by user. */
import { hasUserPrefix, isFinished, jobKey } from '../core/jobs/job-state.ts';
import { formatCount, formatSeconds } from './format.ts';
import { type Bar, layOutJobs, userColorIndex } from './layout.ts';
import type { Model } from './model.ts';
import { jobHref } from './route.ts';

/**
 * Renders the timeline. It is hidden from screen readers, because the job table has the same data.
 */
export function Timeline({ jobs }: Pick<Model, 'jobs'>) {
  const { rows, windowSeconds, omittedNodes } = layOutJobs(jobs);
  if (rows.length === 0) return null;
  return (
    <div class="timeline" aria-hidden="true">
      {rows.map(({ node, lanes, bars }) => (
        <div class="row" key={node}>
          <span class="name">{node}</span>
          <div class="bars" style={{ '--lanes': lanes }}>
            {bars.map(renderBar)}
          </div>
        </div>
      ))}
      <div class="axis">
        {[1, 0.75, 0.5, 0.25, 0].map((share) => (
          <span>{share ? `${formatSeconds(share * windowSeconds)} ago` : 'latest'}</span>
        ))}
      </div>
      {omittedNodes > 0 && <p class="muted">and {formatCount(omittedNodes, 'more node')}</p>}
    </div>
  );
}

/** Renders a job's bar. It is not a link, because the Tab key would then stop at each bar. */
function renderBar({ job, lane, from, to }: Bar) {
  const color = `var(--user-${userColorIndex(job.user)})`;
  return (
    <div
      key={jobKey(job)}
      class="bar"
      title={`${job.id}: ${job.user}: ${job.command}`}
      data-live={!isFinished(job) || undefined}
      style={{ '--user': color, '--lane': lane, '--from': from, '--to': to }}
      onClick={() => location.assign(jobHref(job))}
    >
      {hasUserPrefix(job) && `${job.id} `}
      {job.name || job.command}
    </div>
  );
}
