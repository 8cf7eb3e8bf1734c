/** Hooks for dshd's HTTP API: the event stream, and single requests. */
import { useEffect, useState } from 'preact/hooks';
import type {
  ClusterUpdate,
  ErrorResponse,
  ExplainResponse,
  HistoryResponse,
} from '../core/wire/web-api.ts';
import { type Model, updateModel } from './model.ts';

const RETRY_MS = 5000;

/** Follows the event stream. `model` is undefined until the first snapshot arrives. */
export function useCluster(): { model: Model | undefined; isLost: boolean } {
  const [model, setModel] = useState<Model>();
  const [isLost, setLost] = useState(false);
  const [attempt, setAttempt] = useState(0);
  useEffect(() => {
    const source = new EventSource('api/v1/events');
    for (const type of ['snapshot', 'change'] as const) {
      source.addEventListener(type, ({ data }: MessageEvent<string>) => {
        const update = JSON.parse(data) as ClusterUpdate;
        setModel((before) => updateModel(before, type, update, performance.now()));
        setLost(false);
      });
    }
    source.addEventListener('error', () => {
      setLost(true);
      // The browser reconnects by itself, unless the server has rejected the request.
      if (source.readyState === EventSource.CLOSED) setTimeout(setAttempt, RETRY_MS, attempt + 1);
    });
    return () => source.close();
  }, [attempt]);
  return { model, isLost };
}

/** The response bodies, by the first segment of their path. */
interface Bodies {
  history: HistoryResponse;
  explain: ExplainResponse;
}

/** Fetches a path under /api/v1, and fetches it again whenever `revision` changes. */
export function useApi<Name extends keyof Bodies>(name: Name, suffix: string, revision: unknown) {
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
