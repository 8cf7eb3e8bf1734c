/** The building blocks that all views share. */
import type { RenderableProps } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { nodeHref, parseRoute } from './route.ts';

/**
 * Renders the heading of a view, with a link back to the overview. `title` names the browser
 * window.
 */
export function Heading({ title, children }: RenderableProps<{ title: string }>) {
  useLayoutEffect(() => {
    document.title = `dsh: ${title}`;
  }, [title]);
  const backLink = <a href="#/">← Cluster</a>;
  return (
    <>
      {parseRoute(location.hash).view && <p>{backLink}</p>}
      <h1 tabindex={-1}>{children}</h1>
    </>
  );
}

/** Renders a section with a heading. `name` is its CSS class. */
export function Section(props: RenderableProps<{ name: string; title: string }>) {
  return (
    <section class={props.name} aria-label={props.title}>
      <h2>{props.title}</h2>
      {props.children}
    </section>
  );
}

/** Renders a list of statistics, by label. Undefined and empty values are omitted. */
export function Stats({ values }: { values: Record<string, string | number | undefined> }) {
  const known = Object.entries(values).filter(([, value = '']) => value !== '');
  return (
    <dl class="stats">
      {known.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}

/** Renders the state of a node or job. */
export function Badge({ state }: { state: string }) {
  return <span class={`badge ${state}`}>{state}</span>;
}

/** Renders a link to a node's page, or nothing if the name is empty. */
export function NodeLink({ name, children = name }: RenderableProps<{ name: string }>) {
  return name ? <a href={nodeHref(name)}>{children}</a> : null;
}
