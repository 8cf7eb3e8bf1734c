/**
 * The entry point of dshd's web page. It follows the event stream, and shows the view that the URL
 * fragment selects.
 */
import { subscribeToUpdates } from './api-client.ts';
import { h, setAttribute, setText, type View } from './dom.ts';
import { createJobPage } from './job-page.ts';
import { updateModel, createModel, describeNodeStateChanges, type Model } from './model.ts';
import { createNodePage } from './node-page.ts';
import { createOverview } from './overview.ts';
import { parseRoute, type Route } from './route.ts';

const main = document.querySelector('main')!;
const connectionStatus = document.querySelector('#connection')!;
const announcement = document.querySelector('#announcement')!;
let model: Model | undefined;
let view: View | undefined;
let isConnected = true;

function showRoute(isNavigation: boolean): void {
  if (!model) return;
  view?.close();
  view = createView(() => model!, parseRoute(location.hash));
  view.update();
  main.replaceChildren(view.root);
  document.title = view.title;
  // After navigation, focus the new heading, so that a screen reader reads it. This is not needed
  // when the page first loads, because the browser then starts at the top.
  if (isNavigation) view.root.querySelector<HTMLElement>('h1')?.focus();
}

function createView(getModel: () => Model, route: Route): View {
  switch (route.view) {
    case 'cluster':
      return createOverview(getModel);
    case 'node':
      return createNodePage(getModel, route.name);
    case 'job':
      return createJobPage(getModel, route.job);
    case 'not-found':
      return createNotFoundPage();
  }
}

function createNotFoundPage(): View {
  const link = h('a', { href: '#/' }, 'the cluster');
  const root = h(
    'div',
    {},
    h('h1', { tabindex: -1 }, 'Page not found'),
    h('p', {}, 'Go to ', link),
  );
  return { root, title: 'dsh', update: () => {}, close: () => {} };
}

function setConnected(value: boolean): void {
  isConnected = value;
  setText(connectionStatus, value ? 'live' : 'connection to dshd lost; retrying');
  setAttribute(document.documentElement, 'data-connection', value ? 'live' : 'lost');
}

addEventListener('hashchange', () => showRoute(true));
// Elapsed times and the timeline's bars change even without updates from the daemon.
setInterval(() => {
  if (isConnected && document.visibilityState === 'visible') view?.update();
}, 1000);
subscribeToUpdates({
  onUpdate(update, isSnapshot) {
    const before = model;
    // Ignore changes that arrive before the first snapshot, because the snapshot includes them.
    if (!before && !isSnapshot) return;
    const nowMs = performance.now();
    model = isSnapshot ? createModel(update, nowMs) : updateModel(before!, update, nowMs);
    if (!before) {
      setText(document.querySelector('#self')!, model.self);
      return showRoute(false);
    }
    const messages = describeNodeStateChanges(before, model);
    if (messages.length > 0)
      setText(announcement, `${new Date().toLocaleTimeString()} ${messages.join('; ')}`);
    view?.update();
  },
  onConnectionChange: setConnected,
});
