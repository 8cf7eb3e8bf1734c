/** A generic table that the user can sort. */
import type { ComponentChildren } from 'preact';
import { useViewState } from './navigation.ts';

/** The definition of one table column. */
export interface Column<Item> {
  readonly title: string;
  /** The CSS classes of its cells. `number` aligns right, and `optional` is hidden on a phone. */
  readonly class?: string;
  render(item: Item): ComponentChildren;
  /** Compares two items, which makes the column sortable. */
  compare?(a: Item, b: Item): number;
}

interface TableProps<Item> {
  readonly caption: string;
  /** The table's columns, of which the first is the row header. */
  readonly columns: readonly Column<Item>[];
  readonly items: readonly Item[];
  keyOf(item: Item): string;
  rowProps?(item: Item): { class: string; style?: string };
}

/** Renders a table that is initially sorted by its first column, if that column is sortable. */
export function SortableTable<Item>({
  caption,
  columns,
  items,
  keyOf,
  rowProps,
}: TableProps<Item>) {
  // The column is kept by its title, because columns come and go with the data.
  const [{ by, sign }, setOrder] = useViewState(caption, { by: columns[0]!.title, sign: 1 });
  const sortColumn = columns.find(({ title }) => title === by);
  const sorted = items.toSorted((a, b) => sign * (sortColumn?.compare?.(a, b) ?? 0));
  const direction = sign > 0 ? 'ascending' : 'descending';

  const headers = columns.map(({ title, compare, class: classes }) => {
    const sort = () => setOrder({ by: title, sign: title === by ? -sign : 1 });
    return (
      <th scope="col" class={classes} aria-sort={compare && title === by ? direction : undefined}>
        {compare ? <button onClick={sort}>{title}</button> : title}
      </th>
    );
  });

  const rows = sorted.map((item) => (
    <tr key={keyOf(item)} {...rowProps?.(item)}>
      <th scope="row">{columns[0]!.render(item)}</th>
      {columns.slice(1).map((column) => (
        <td class={column.class} data-title={column.title}>
          {column.render(item)}
        </td>
      ))}
    </tr>
  ));
  return (
    <div class="wide" tabindex={0} role="region" aria-label={`Table: ${caption}`}>
      <table aria-label={caption}>
        <thead>
          <tr>{headers}</tr>
        </thead>
        <tbody>{rows}</tbody>
      </table>
    </div>
  );
}
