/**
 * Creates and updates DOM elements without a framework. Names and commands come from other users,
 * so text is never interpreted as markup.
 */

/** HTML attributes by name. A value of `undefined` or `false` omits the attribute. */
export type Attributes = Readonly<Record<string, string | number | boolean | undefined>>;
type Child = Node | string | undefined;

/** Creates an element with attributes and children. An `undefined` child is omitted. */
export function h<Tag extends keyof HTMLElementTagNameMap>(
  tag: Tag,
  attributes: Attributes = {},
  ...children: readonly Child[]
): HTMLElementTagNameMap[Tag] {
  const element = document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) setAttribute(element, name, value);
  element.append(...children.filter((child) => child !== undefined));
  return element;
}

/** Sets an element's text only if it differs, because a thousand cells are updated each second. */
export function setText(element: Element, text: string): void {
  if (element.textContent !== text) element.textContent = text;
}

/** Sets an attribute only if it differs. A value of `undefined` or `false` removes it. */
export function setAttribute(
  element: Element,
  name: string,
  value: string | number | boolean | undefined,
): void {
  if (value === undefined || value === false) element.removeAttribute(name);
  else if (element.getAttribute(name) !== String(value)) element.setAttribute(name, String(value));
}

/**
 * Makes `parent` have one child for each of `keys`, in that order. Creates the missing children,
 * and removes those whose key is not listed. `childrenByKey` holds the current children, and is
 * updated too.
 */
export function reconcileChildren<Key extends string | number, Item extends Element>(
  parent: Element,
  childrenByKey: Map<Key, Item>,
  keys: readonly Key[],
  create: (key: Key) => Item,
): void {
  const wanted = new Set(keys);
  for (const [key, child] of childrenByKey) {
    if (wanted.has(key)) continue;
    child.remove();
    childrenByKey.delete(key);
  }
  let next = parent.firstElementChild;
  for (const key of keys) {
    const child = childrenByKey.get(key) ?? create(key);
    childrenByKey.set(key, child);
    if (child === next) next = next.nextElementSibling;
    else parent.insertBefore(child, next);
  }
}

/** Creates a section with a heading. */
export function section(
  title: string,
  className: string,
  ...children: readonly HTMLElement[]
): HTMLElement {
  const id = `heading-${className}`;
  return h(
    'section',
    { class: className, 'aria-labelledby': id },
    h('h2', { id }, title),
    ...children,
  );
}

/**
 * Creates a list of labeled statistics about one item, such as a node. `update(undefined)` shows
 * each value as a dash.
 */
export function createStatList<Item>(
  fields: readonly (readonly [title: string, text: (item: Item) => string])[],
): { readonly root: HTMLElement; update(item: Item | undefined): void } {
  const values = fields.map(() => h('dd'));
  const pairs = fields.map(([title], index) => h('div', {}, h('dt', {}, title), values[index]));
  return {
    root: h('dl', { class: 'stats' }, ...pairs),
    update(item) {
      for (const [index, [, text]] of fields.entries())
        setText(values[index]!, item === undefined ? '–' : text(item));
    },
  };
}

/** One page of the application, such as the overview. */
export interface View {
  readonly root: HTMLElement;
  /** The title of the browser window. */
  readonly title: string;
  update(): void;
  close(): void;
}
