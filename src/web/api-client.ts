/** What the daemon tells the page: a stream of events, and answers to single requests. */
import type {
  ExplainAnswer,
  HistoryAnswer,
  NewsAnswer,
  RefusedAnswer,
} from '../core/wire/web-api.ts';

const RETRY_MS = 5000;

interface NewsHandlers {
  /** `isAll`: the news is all that the daemon knows, not only what has changed. */
  onNews(news: NewsAnswer, isAll: boolean): void;
  /** False if the daemon does not answer. */
  onContact(isThere: boolean): void;
}

/** The browser reconnects by itself, unless the daemon refused the request. */
export function listenToNews(handlers: NewsHandlers): void {
  const source = new EventSource('api/v1/events');
  for (const type of ['snapshot', 'change']) {
    source.addEventListener(type, ({ data }: MessageEvent<string>) =>
      handlers.onNews(JSON.parse(data) as NewsAnswer, type === 'snapshot'),
    );
  }
  source.addEventListener('open', () => handlers.onContact(true));
  source.addEventListener('error', () => {
    handlers.onContact(false);
    if (source.readyState === EventSource.CLOSED)
      setTimeout(() => listenToNews(handlers), RETRY_MS);
  });
}

type Answered<Value> =
  | { readonly ok: true; readonly value: Value }
  | { readonly ok: false; readonly reason: string };

export function fetchHistory(node: string | undefined): Promise<Answered<HistoryAnswer>> {
  const query = node === undefined ? '' : `?node=${encodeURIComponent(node)}`;
  return ask<HistoryAnswer>(`api/v1/history${query}`);
}

export function fetchExplanation(job: number): Promise<Answered<ExplainAnswer>> {
  return ask<ExplainAnswer>(`api/v1/explain/${job}`);
}

async function ask<Value>(path: string): Promise<Answered<Value>> {
  try {
    const response = await fetch(path);
    const value = (await response.json()) as Value | RefusedAnswer;
    if (response.ok) return { ok: true, value: value as Value };
    return { ok: false, reason: (value as RefusedAnswer).error };
  } catch {
    return { ok: false, reason: 'the daemon does not answer' };
  }
}
