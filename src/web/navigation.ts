/** Follows the URL fragment, and gives a view its state back when the user returns to it. */
import { useLayoutEffect, useState } from 'preact/hooks';

/** Where the user was in a view when they left it. */
interface Place {
  readonly scrollY: number;
  /** The selector of the link that had the focus, if one did. */
  readonly link: string | undefined;
}

const places = new Map<string, Place>();
const viewStates = new Map<string, unknown>();

/**
 * Returns the URL fragment. A new view starts with the focus on its heading, for screen readers,
 * and one that the user returns to continues where they left it.
 */
export function useHash(): string {
  const [hash, setHash] = useState(readHash);
  useLayoutEffect(() => {
    // The browser would scroll before the view is rendered.
    history.scrollRestoration = 'manual';
    function leave(): void {
      places.set(hash, { scrollY, link: selectFocusedLink() });
      setHash(readHash());
    }
    addEventListener('hashchange', leave);
    return () => removeEventListener('hashchange', leave);
  }, [hash]);
  useLayoutEffect(() => returnTo(places.get(hash)), [hash]);
  return hash;
}

/** Works like `useState`, but the current view keeps the value while another one is open. */
export function useViewState<Value>(name: string, initial: Value): [Value, (value: Value) => void] {
  const [key] = useState(`${readHash()} ${name}`);
  const [value, setValue] = useState((viewStates.get(key) as Value | undefined) ?? initial);
  function update(next: Value): void {
    viewStates.set(key, next);
    setValue(next);
  }
  return [value, update];
}

function readHash(): string {
  return location.hash || '#/';
}

function selectFocusedLink(): string | undefined {
  const href = document.activeElement?.getAttribute('href');
  const section = document.activeElement?.closest('section');
  return href && section ? `.${section.className} a[href="${CSS.escape(href)}"]` : undefined;
}

function returnTo(place: Place | undefined): void {
  const link = place?.link && document.querySelector<HTMLElement>(place.link);
  (link || document.querySelector('h1'))?.focus({ preventScroll: true });
  scrollTo(0, place?.scrollY ?? 0);
}
