/** A generic sortable table whose rows are updated in place. */
import { type Attributes, h, reconcileChildren, setAttribute, setText } from './dom.ts';

/** The definition of one table column. */
export interface Column<Item> {
  readonly title: string;
  readonly isNumber?: boolean;
  /** The CSS class of the column's body cells. */
  readonly class?: string;
  text(item: Item, nowMs: number): string;
  /** Returns the attributes of the cell's link, or undefined for plain text. */
  link?(item: Item): Attributes | undefined;
  /** Makes the column sortable. */
  compare?(a: Item, b: Item): number;
}

interface TableOptions<Item> {
  readonly caption: string;
  /** The first column is the row header. */
  readonly columns: readonly Column<Item>[];
  keyOf(item: Item): string | number;
  /** Sets attributes on a whole row. Called on each update. */
  decorateRow?(row: HTMLElement, item: Item): void;
}

/** A table element and the function that fills it. */
export interface Table<Item> {
  readonly root: HTMLElement;
  /** Shows the items. They are sorted by the selected column, if there is one. */
  update(items: readonly Item[], nowMs?: number): void;
}

/** Creates an empty table. It is initially sorted by its first sortable column, if any. */
export function createTable<Item>(options: TableOptions<Item>): Table<Item> {
  const { caption, columns, keyOf, decorateRow } = options;
  const body = h('tbody');
  const rows = new Map<string | number, HTMLTableRowElement>();
  let sortedBy: Column<Item> | undefined = columns.find(({ compare }) => compare);
  let isAscending = true;
  let currentItems: readonly Item[] = [];

  const headers = columns.map((column) => {
    const { title, isNumber, compare } = column;
    const button = h('button', { type: 'button' }, title);
    button.addEventListener('click', () => {
      [sortedBy, isAscending] = [column, sortedBy === column ? !isAscending : true];
      update(currentItems);
    });
    const attributes = { scope: 'col', class: isNumber && 'number' };
    return h('th', attributes, compare ? button : title);
  });

  function update(items: readonly Item[], nowMs = performance.now()): void {
    currentItems = items;
    const sorted = sortedBy
      ? items.toSorted((a, b) => (isAscending ? 1 : -1) * sortedBy!.compare!(a, b))
      : items;
    reconcileChildren(body, rows, sorted.map(keyOf), () => createRow(columns));
    for (const item of sorted) {
      const row = rows.get(keyOf(item))!;
      for (const [index, column] of columns.entries())
        fillCell(row.cells[index]!, column.text(item, nowMs), column.link?.(item));
      decorateRow?.(row, item);
    }
    for (const [index, header] of headers.entries()) {
      const direction = isAscending ? 'ascending' : 'descending';
      setAttribute(header, 'aria-sort', columns[index] === sortedBy ? direction : undefined);
    }
  }

  const table = h(
    'table',
    {},
    h('caption', { class: 'hidden' }, caption),
    h('thead', {}, h('tr', {}, ...headers)),
    body,
  );
  const region = { class: 'wide', tabindex: 0, role: 'region', 'aria-label': `Table: ${caption}` };
  return { root: h('div', region, table), update };
}

function createRow<Item>([first, ...others]: readonly Column<Item>[]): HTMLTableRowElement {
  return h(
    'tr',
    {},
    h('th', { scope: 'row', class: classOf(first!) }),
    ...others.map((column) => h('td', { class: classOf(column) })),
  );
}

function classOf<Item>({ isNumber, class: className }: Column<Item>): string | undefined {
  return isNumber ? `number ${className ?? ''}`.trim() : className;
}

function fillCell(cell: HTMLElement, text: string, link: Attributes | undefined): void {
  if (link === undefined) setText(cell, text);
  else if (cell.textContent !== text) cell.replaceChildren(h('a', link, text));
}
