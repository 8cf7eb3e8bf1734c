/** Hooks for dshd's HTTP API: the cluster's state, and single requests. */
import { useEffect, useRef, useState } from 'preact/hooks';
import type {
  ErrorResponse,
  ExplainResponse,
  HistoryResponse,
  JobsResponse,
  NodesResponse,
} from '../core/wire/web-api.ts';
import { type Model, toStaleModel, updateModel } from './model.ts';

const POLL_MS = 1500;
/** Slow is not dead: a request may take this long, while the page says how old its data is. */
const TIMEOUT_MS = 30_000;
/** The age at which the data no longer counts as current. */
const STALE_SECONDS = 5;
const AGE_CHECK_MS = 500;

/** Polls the nodes and jobs while the page is visible. Returns undefined until they arrive. */
export function useCluster(): Model | undefined {
  const [model, setModel] = useState<Model>();
  const [staleSeconds, setStaleSeconds] = useState<number>();
  // This is the wall clock, because the monotonic one stops while a laptop sleeps.
  const updatedMs = useRef(Date.now());

  function checkAge(): void {
    const seconds = Math.floor((Date.now() - updatedMs.current) / 1000);
    setStaleSeconds(seconds >= STALE_SECONDS ? seconds : undefined);
  }

  async function refresh(): Promise<void> {
    const [nodes, jobs] = await Promise.all([fetchBody('nodes'), fetchBody('jobs')]);
    updatedMs.current = Date.now();
    setModel((before) => updateModel(before, { ...nodes, ...jobs }));
    checkAge();
  }

  async function poll(): Promise<void> {
    // A failure shows as the data's age.
    if (!document.hidden) await refresh().catch(() => {});
    setTimeout(() => void poll(), POLL_MS);
  }

  useEffect(() => {
    void poll();
    setInterval(checkAge, AGE_CHECK_MS);
    document.addEventListener('visibilitychange', checkAge);
  }, []);
  return model && staleSeconds ? toStaleModel(model, staleSeconds) : model;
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
    // The banner already reports a lost connection, so a failure keeps the previous response.
    fetch(`api/v1/${path}`)
      .then((response) => response.json())
      .then(setBody, () => {});
  }, [path, revision]);
  return body;
}
