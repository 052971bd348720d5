/** Tables. Only one page of rows is rendered, whether the node or the browser does the paging. */
import type { ComponentChildren, JSX } from 'preact';
import { useQuery } from '../router.js';
import { formatCount } from './format.js';

export const PAGE_ROWS = 50;

export type Column<R> = {
  readonly title: string;
  readonly cell: (row: R) => ComponentChildren;
  /** Aligned to the right. */
  readonly isNumber?: boolean;
  /** Hidden on a phone. */
  readonly isSecondary?: boolean;
  /** Lets a {@link PagedTable} sort by this column. */
  readonly sortBy?: (row: R) => string | number;
};

type TableProps<R> = {
  /** For screen readers. */
  readonly label: string;
  readonly columns: readonly Column<R>[];
  readonly rows: readonly R[];
  readonly rowKey: (row: R) => string | number;
  /** Shown instead of a table without rows. */
  readonly empty?: ComponentChildren;
};

/** A column's title, with `-` in front for descending order. */
type Sorting = { readonly order: string; readonly setOrder: (order: string) => void };

/** Shows all its rows. Add a {@link Pager} if they are one page of a longer listing. */
export function Table<R>(props: TableProps<R> & { readonly sorting?: Sorting }): JSX.Element {
  const { columns, rows } = props;
  if (rows.length === 0 && props.empty !== undefined) return <>{props.empty}</>;
  return (
    // Focusable, so that the keyboard can scroll it.
    <div class="table" role="group" aria-label={props.label} tabIndex={0}>
      <table aria-label={props.label}>
        <thead>
          <tr>
            {columns.map((column) => (
              <Heading key={column.title} column={column} sorting={props.sorting} />
            ))}
          </tr>
        </thead>
        <tbody>
          {rows.map((row) => (
            <tr key={props.rowKey(row)}>
              {columns.map((column) => (
                <td key={column.title} class={classOf(column)}>
                  {column.cell(row)}
                </td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

/** Sorts and pages in the browser. A second one on a page needs a `prefix`. */
export function PagedTable<R>(props: TableProps<R> & { readonly prefix?: string }): JSX.Element {
  const { prefix = '', columns } = props;
  const [order, setOrder] = useQuery(`${prefix}sort`);
  const paging = usePaging(`${prefix}page`);
  const sortBy = columns.find(({ title }) => title === order.replace(/^-/, ''))?.sortBy;
  const rows = [...props.rows];
  if (sortBy !== undefined) {
    const sign = order.startsWith('-') ? -1 : 1;
    rows.sort((a, b) => sign * (sortBy(a) < sortBy(b) ? -1 : Number(sortBy(a) > sortBy(b))));
  }
  const start = Math.min(paging.start, lastPageStart(rows.length));
  const page = rows.slice(start, start + PAGE_ROWS);
  return (
    <>
      <Table {...props} rows={page} sorting={{ order, setOrder }} />
      <Pager paging={{ ...paging, start }} total={rows.length} />
    </>
  );
}

export type Paging = {
  /** The index of the first row. A page has PAGE_ROWS. */
  readonly start: number;
  readonly setStart: (start: number) => void;
};

export function usePaging(name = 'page'): Paging {
  const [text, setText] = useQuery(name, '1');
  const page = /^[1-9]\d{0,6}$/.test(text) ? Number(text) : 1;
  return {
    start: (page - 1) * PAGE_ROWS,
    setStart: (start) => setText(String(start / PAGE_ROWS + 1)),
  };
}

export function Pager(props: {
  readonly paging: Paging;
  readonly total: number;
}): JSX.Element | null {
  const { paging, total } = props;
  const { start, setStart } = paging;
  if (start === 0 && total <= PAGE_ROWS) return null;
  const last = lastPageStart(total);
  const shown = [start + 1, start + PAGE_ROWS].map((row) => formatCount(Math.min(row, total)));
  const button = (label: string, to: number): JSX.Element => {
    const clamped = Math.max(0, Math.min(to, last));
    return (
      <button type="button" aria-disabled={clamped === start} onClick={() => setStart(clamped)}>
        {label}
      </button>
    );
  };
  return (
    <div class="row end">
      <span class="muted">
        {shown.join('–')} of {formatCount(total)}
      </span>
      {button('First', 0)}
      {button('Previous', start - PAGE_ROWS)}
      {button('Next', start + PAGE_ROWS)}
      {button('Last', last)}
    </div>
  );
}

function Heading<R>(props: {
  readonly column: Column<R>;
  readonly sorting: Sorting | undefined;
}): JSX.Element {
  const { column, sorting } = props;
  const { title } = column;
  if (sorting === undefined || column.sortBy === undefined) {
    return <th class={classOf(column)}>{title}</th>;
  }
  const { order, setOrder } = sorting;
  const direction = order === title ? 'ascending' : order === `-${title}` ? 'descending' : 'none';
  const isNextDescending = direction === 'none' ? column.isNumber : direction === 'ascending';
  return (
    <th class={classOf(column)} aria-sort={direction}>
      <button type="button" onClick={() => setOrder(isNextDescending ? `-${title}` : title)}>
        {title}
      </button>
    </th>
  );
}

function classOf({ isNumber, isSecondary }: Pick<Column<never>, 'isNumber' | 'isSecondary'>) {
  return `${isNumber ? 'number' : ''} ${isSecondary ? 'wide-only' : ''}`;
}

function lastPageStart(total: number): number {
  return Math.max(0, Math.ceil(total / PAGE_ROWS) - 1) * PAGE_ROWS;
}
