/**
 * The entry point of dshd's web page. It polls the daemon, and shows the view that the URL
 * fragment selects.
 */
import { render } from 'preact';
import { useCluster } from './api-client.ts';
import { Heading } from './components.tsx';
import { formatSeconds } from './format.ts';
import { JobPage } from './job-page.tsx';
import type { Model } from './model.ts';
import { useHash } from './navigation.ts';
import { NodePage } from './node-page.tsx';
import { Overview } from './overview.tsx';
import { parseRoute } from './route.ts';

render(<App />, document.querySelector('#app')!);

function App() {
  const model = useCluster();
  const hash = useHash();
  return (
    <div data-connection={describeConnection(model)}>
      <header>
        <a class="brand" href="#/">
          dsh
        </a>
        <p>
          as seen from <b>{model?.self ?? '…'}</b>
        </p>
        <p id="connection" role="status">
          {describeConnection(model)}
        </p>
        <p id="announcement" role="status">
          {model?.announcement}
        </p>
      </header>
      {model?.staleSeconds && <StaleBanner seconds={model.staleSeconds} />}
      <main key={hash}>{model && renderView(model, hash)}</main>
    </div>
  );
}

/** Renders the age of the data. It is no live region, which would be read aloud every second. */
function StaleBanner({ seconds }: { seconds: number }) {
  return (
    <aside id="stale" aria-label="Age of the data">
      No update from dshd: this data is {formatSeconds(seconds)} old. Retrying.
    </aside>
  );
}

function describeConnection(model: Model | undefined): string {
  if (!model) return 'connecting';
  return model.staleSeconds ? 'disconnected' : 'live';
}

function renderView(model: Model, hash: string) {
  const { view, name } = parseRoute(hash);
  if (view === '') return <Overview {...model} />;
  if (view === 'node') return <NodePage {...model} name={name} />;
  if (view === 'job') return <JobPage {...model} name={name} />;
  return <Heading title="not found">Page not found</Heading>;
}
