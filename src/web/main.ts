/** The web page of dshd: reads the event stream, and shows one of three views. */
import { listenToNews } from './api-client.ts';
import { h, setAttribute, setText, type View } from './dom.ts';
import { createJobPage } from './job-page.ts';
import { changeModel, createModel, describeChange, type Model } from './model.ts';
import { createNodePage } from './node-page.ts';
import { createOverview } from './overview.ts';
import { readRoute, type Route } from './route.ts';

const main = document.querySelector('main')!;
const contact = document.querySelector('#contact')!;
const announcement = document.querySelector('#announcement')!;
let model: Model | undefined;
let view: View | undefined;
let isThere = true;

function show(isAsked: boolean): void {
  if (!model) return;
  view?.close();
  view = createView(() => model!, readRoute(location.hash));
  view.update();
  main.replaceChildren(view.root);
  document.title = view.title;
  // After a link, move the focus to the new heading, so that a screen reader reads it. On the first
  // visit the browser does this itself.
  if (isAsked) view.root.querySelector<HTMLElement>('h1')?.focus();
}

function createView(read: () => Model, route: Route): View {
  switch (route.view) {
    case 'cluster':
      return createOverview(read);
    case 'node':
      return createNodePage(read, route.name);
    case 'job':
      return createJobPage(read, route.job);
    case 'nowhere':
      return createNowhere();
  }
}

function createNowhere(): View {
  const link = h('a', { href: '#/' }, 'the cluster');
  const root = h(
    'div',
    {},
    h('h1', { tabindex: -1 }, 'Page not found'),
    h('p', {}, 'Go to ', link),
  );
  return { root, title: 'dsh', update: () => {}, close: () => {} };
}

function setContact(isNow: boolean): void {
  isThere = isNow;
  setText(contact, isNow ? 'live' : 'the daemon does not answer; retrying');
  setAttribute(document.documentElement, 'data-contact', isNow ? 'there' : 'lost');
}

addEventListener('hashchange', () => show(true));
// Ages and bars change even without news from the daemon.
setInterval(() => {
  if (isThere && document.visibilityState === 'visible') view?.update();
}, 1000);
listenToNews({
  onNews(news, isAll) {
    const before = model;
    // Changes before the first snapshot are part of it.
    if (!before && !isAll) return;
    const nowMs = performance.now();
    model = isAll ? createModel(news, nowMs) : changeModel(before!, news, nowMs);
    if (!before) {
      setText(document.querySelector('#self')!, model.self);
      return show(false);
    }
    const sentences = describeChange(before, model);
    if (sentences.length > 0)
      setText(announcement, `${new Date().toLocaleTimeString()} ${sentences.join('; ')}`);
    view?.update();
  },
  onContact: setContact,
});
