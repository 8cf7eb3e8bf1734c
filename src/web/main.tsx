/**
 * The entry point of dshd's web page. It polls the daemon, and shows the view that the URL
 * fragment selects.
 */
import { render } from 'preact';
import { useEffect, useLayoutEffect, useState } from 'preact/hooks';
import { useCluster } from './api-client.ts';
import { Heading } from './components.tsx';
import { JobPage } from './job-page.tsx';
import type { Model } from './model.ts';
import { NodePage } from './node-page.tsx';
import { Overview } from './overview.tsx';
import { parseRoute } from './route.ts';

render(<App />, document.querySelector('#app')!);

function App() {
  const { model, isLost } = useCluster();
  const hash = useHash();
  return (
    <div data-connection={isLost ? 'lost' : 'live'}>
      <header>
        <a class="brand" href="#/">
          dsh
        </a>
        <p>
          as seen from <b>{model?.self ?? '…'}</b>
        </p>
        <p id="connection" role="status">
          {describeConnection(model, isLost)}
        </p>
        <p id="announcement" role="status">
          {model?.announcement}
        </p>
      </header>
      <main key={hash}>{model && renderView(model, hash)}</main>
    </div>
  );
}

/** Follows the URL fragment. After navigation, focuses the heading for screen readers. */
function useHash(): string {
  const [hash, setHash] = useState(location.hash);
  useEffect(() => addEventListener('hashchange', () => setHash(location.hash)), []);
  useLayoutEffect(() => document.querySelector('h1')?.focus(), [hash]);
  return hash;
}

function describeConnection(model: Model | undefined, isLost: boolean): string {
  if (isLost) return 'connection to dshd lost; retrying';
  return model ? 'live' : 'connecting';
}

function renderView(model: Model, hash: string) {
  const { view, name } = parseRoute(hash);
  if (view === '') return <Overview {...model} />;
  if (view === 'node') return <NodePage {...model} name={name} />;
  if (view === 'job') return <JobPage {...model} name={name} />;
  return <Heading title="not found">Page not found</Heading>;
}
