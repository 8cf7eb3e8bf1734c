/** Tables whose rows follow the data: a column for each figure, and a row for each item. */
import { type Attributes, h, reconcile, setAttribute, setText } from './dom.ts';

export interface Column<Item> {
  readonly title: string;
  readonly isNumber?: boolean;
  /** Of the cells below the title. */
  readonly class?: string;
  text(item: Item, nowMs: number): string;
  /** The attributes of the cell's link; undefined: it is plain text. */
  link?(item: Item): Attributes | undefined;
  /** The user can sort by the columns that have it. */
  compare?(a: Item, b: Item): number;
}

interface TableOptions<Item> {
  readonly caption: string;
  /** The first one names the row. */
  readonly columns: readonly Column<Item>[];
  keyOf(item: Item): string | number;
  /** Marks the whole row, at each update. */
  mark?(row: HTMLElement, item: Item): void;
}

export interface Table<Item> {
  readonly root: HTMLElement;
  /** Shows the items in their order, unless the user has chosen a column. */
  update(items: readonly Item[], nowMs?: number): void;
}

export function createTable<Item>(options: TableOptions<Item>): Table<Item> {
  const { caption, columns, keyOf, mark } = options;
  const body = h('tbody');
  const rows = new Map<string | number, HTMLTableRowElement>();
  let sortedBy: Column<Item> | undefined = columns.find(({ compare }) => compare);
  let isUpwards = true;
  let latest: readonly Item[] = [];

  const heads = columns.map((column) => {
    const { title, isNumber, compare } = column;
    const button = h('button', { type: 'button' }, title);
    button.addEventListener('click', () => {
      [sortedBy, isUpwards] = [column, sortedBy === column ? !isUpwards : true];
      update(latest);
    });
    const kind = { scope: 'col', class: isNumber && 'number' };
    return h('th', kind, compare ? button : title);
  });

  function update(items: readonly Item[], nowMs = performance.now()): void {
    latest = items;
    const sorted = sortedBy
      ? items.toSorted((a, b) => (isUpwards ? 1 : -1) * sortedBy!.compare!(a, b))
      : items;
    reconcile(body, rows, sorted.map(keyOf), () => createRow(columns));
    for (const item of sorted) {
      const row = rows.get(keyOf(item))!;
      for (const [index, column] of columns.entries())
        fillCell(row.cells[index]!, column.text(item, nowMs), column.link?.(item));
      mark?.(row, item);
    }
    for (const [index, head] of heads.entries()) {
      const direction = isUpwards ? 'ascending' : 'descending';
      setAttribute(head, 'aria-sort', columns[index] === sortedBy ? direction : undefined);
    }
  }

  const table = h(
    'table',
    {},
    h('caption', { class: 'hidden' }, caption),
    h('thead', {}, h('tr', {}, ...heads)),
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

function classOf<Item>({ isNumber, class: own }: Column<Item>): string | undefined {
  return isNumber ? `number ${own ?? ''}`.trim() : own;
}

function fillCell(cell: HTMLElement, text: string, link: Attributes | undefined): void {
  if (link === undefined) setText(cell, text);
  else if (cell.textContent !== text) cell.replaceChildren(h('a', link, text));
}
