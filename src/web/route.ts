/** Client-side routing: the URL fragment selects the view. */
import { hasUserPrefix, jobKey } from '../core/jobs/job-state.ts';
import { orUndefined } from '../core/result.ts';

/** Parses a URL fragment such as `#/node/newton`. The overview's `view` is empty. */
export function parseRoute(hash: string): { readonly view: string; readonly name: string } {
  const [, view = '', name = ''] = /^#?\/?([^/]*)\/?(.*)$/.exec(hash) ?? [];
  return { view, name: orUndefined(() => decodeURIComponent(name)) ?? name };
}

/** Returns the URL fragment of a node's page. */
export function nodeHref(name: string): string {
  return `#/node/${encodeURIComponent(name)}`;
}

/** Returns the URL fragment of a job's page. For pending tasks, that is their array's page. */
export function jobHref(job: { user: string; id: string }): string {
  return `#/job/${encodeURI(omitTaskRange(formatJobPath(job)))}`;
}

/** Turns `ada/15_[1-12]` into `ada/15`. A range changes whenever one of its tasks starts. */
export function omitTaskRange(path: string): string {
  return path.replace(/_\[.*/, '');
}

/** Returns `USER/ID`, which names a job in URLs even if it is a foreground job. */
export function formatJobPath(job: { user: string; id: string }): string {
  return hasUserPrefix(job) ? job.id : jobKey(job);
}
