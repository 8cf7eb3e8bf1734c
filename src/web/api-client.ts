/** Hooks for dshd's HTTP API: the cluster's state, and single requests. */
import { useEffect, useState } from 'preact/hooks';
import type {
  ErrorResponse,
  ExplainResponse,
  HistoryResponse,
  JobsResponse,
  NodesResponse,
} from '../core/wire/web-api.ts';
import { type Model, updateModel } from './model.ts';

const POLL_MS = 1500;
const TIMEOUT_MS = 30_000;

/** Polls the nodes and jobs while the page is visible. `model` is undefined until they arrive. */
export function useCluster(): { model: Model | undefined; isLost: boolean } {
  const [model, setModel] = useState<Model>();
  const [isLost, setLost] = useState(false);

  async function refresh(): Promise<void> {
    const [nodes, jobs] = await Promise.all([fetchBody('nodes'), fetchBody('jobs')]);
    setModel((before) => updateModel(before, { ...nodes, ...jobs }));
    setLost(false);
  }

  async function poll(): Promise<void> {
    if (!document.hidden) await refresh().catch(() => setLost(true));
    setTimeout(() => void poll(), POLL_MS);
  }

  useEffect(() => void poll(), []);
  return { model, isLost };
}

async function fetchBody<Name extends keyof Bodies>(name: Name): Promise<Bodies[Name]> {
  const response = await fetch(`api/v1/${name}`, { signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!response.ok) throw new Error(response.statusText);
  return response.json();
}

/** The response bodies, by the first segment of their path. */
interface Bodies {
  nodes: NodesResponse;
  jobs: JobsResponse;
  history: HistoryResponse;
  explain: ExplainResponse;
}

/** Fetches a path under /api/v1, and fetches it again whenever `revision` changes. */
export function useApi<Name extends keyof Bodies>(
  name: Name,
  suffix: string,
  revision: unknown,
): Bodies[Name] | ErrorResponse {
  const path = name + suffix;
  const [body, setBody] = useState<Bodies[Name] | ErrorResponse>({ error: 'Loading…' });
  useEffect(() => {
    // The header already reports a lost connection, so a failure keeps the previous response.
    fetch(`api/v1/${path}`)
      .then((response) => response.json())
      .then(setBody, () => {});
  }, [path, revision]);
  return body;
}
