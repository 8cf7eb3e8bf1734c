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

/** Returns the URL fragment of a job's page. */
export function jobHref(job: { user: string; id: string }): string {
  return `#/job/${encodeURI(formatJobPath(job))}`;
}

/** Returns `USER/ID`, which names a job in URLs whether or not the page shows the ID that way. */
export function formatJobPath(job: { user: string; id: string }): string {
  return hasUserPrefix(job) ? job.id : jobKey(job);
}
