/** Client-side routing: the URL fragment selects the view. */

/** A view and its parameters. */
export type Route =
  | { readonly view: 'cluster' }
  | { readonly view: 'node'; readonly name: string }
  | { readonly view: 'job'; readonly job: number }
  | { readonly view: 'not-found' };

/** Parses a URL fragment such as `#/node/newton`. */
export function parseRoute(hash: string): Route {
  const [, kind = '', parameter = ''] = /^#?\/?([^/]*)\/?(.*)$/.exec(hash) ?? [];
  if (kind === '') return { view: 'cluster' };
  if (kind === 'node' && parameter !== '') return { view: 'node', name: decode(parameter) };
  if (kind === 'job' && /^\d{1,15}$/.test(parameter))
    return { view: 'job', job: Number(parameter) };
  return { view: 'not-found' };
}

/** Returns the URL fragment of a node's page. */
export function nodeHref(name: string): string {
  return `#/node/${encodeURIComponent(name)}`;
}

/** Returns the URL fragment of a job's page. */
export function jobHref(job: number): string {
  return `#/job/${job}`;
}

function decode(parameter: string): string {
  try {
    return decodeURIComponent(parameter);
  } catch {
    return parameter;
  }
}
