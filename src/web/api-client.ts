/** The page's client for dshd's HTTP API: the event stream, and single requests. */
import type {
  ExplainResponse,
  HistoryResponse,
  ClusterUpdate,
  ErrorResponse,
} from '../core/wire/web-api.ts';

const RETRY_MS = 5000;

interface UpdateHandlers {
  /**
   * Called for each event. A snapshot holds the whole state; any other update holds only the
   * changes.
   */
  onUpdate(update: ClusterUpdate, isSnapshot: boolean): void;
  /** Called when the connection to the daemon is established or lost. */
  onConnectionChange(isConnected: boolean): void;
}

/**
 * Subscribes to the event stream. After a lost connection, the browser reconnects by itself. If the
 * server rejects the request, however, the browser gives up, so this function then subscribes
 * again.
 */
export function subscribeToUpdates(handlers: UpdateHandlers): void {
  const source = new EventSource('api/v1/events');
  for (const type of ['snapshot', 'change']) {
    source.addEventListener(type, ({ data }: MessageEvent<string>) =>
      handlers.onUpdate(JSON.parse(data) as ClusterUpdate, type === 'snapshot'),
    );
  }
  source.addEventListener('open', () => handlers.onConnectionChange(true));
  source.addEventListener('error', () => {
    handlers.onConnectionChange(false);
    if (source.readyState === EventSource.CLOSED)
      setTimeout(() => subscribeToUpdates(handlers), RETRY_MS);
  });
}

type FetchResult<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly reason: string };

/**
 * Fetches the last hour of load and memory for a node, or for the cluster if `node` is undefined.
 */
export function fetchHistory(node: string | undefined): Promise<FetchResult<HistoryResponse>> {
  const query = node === undefined ? '' : `?node=${encodeURIComponent(node)}`;
  return fetchJson<HistoryResponse>(`api/v1/history${query}`);
}

/** Fetches the placement decision for a job. */
export function fetchExplanation(job: number): Promise<FetchResult<ExplainResponse>> {
  return fetchJson<ExplainResponse>(`api/v1/explain/${job}`);
}

async function fetchJson<Value>(path: string): Promise<FetchResult<Value>> {
  try {
    const response = await fetch(path);
    const value = (await response.json()) as Value | ErrorResponse;
    if (response.ok) return { ok: true, value: value as Value };
    return { ok: false, reason: (value as ErrorResponse).error };
  } catch {
    return { ok: false, reason: 'no response from dshd' };
  }
}
