/** A table over a route that searches and pages with `search`, `offset` and `limit`. */
import type { ComponentChildren, JSX } from 'preact';
import type { Page } from '../../service/admin/admin-types.js';
import { useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { Empty, Loaded } from '../ui/states.js';
import { type Column, PAGE_ROWS, Pager, Table, usePaging } from '../ui/table.js';
import { type Query, withQuery } from '../url.js';

const POLL_MS = 5_000;

/** The search text is the query parameter `q`. */
export function Listing<R>(props: {
  readonly label: string;
  readonly url: string;
  readonly query?: Query;
  readonly columns: readonly Column<R>[];
  readonly rowKey: (row: R) => string;
  /** Shown if there are no rows even without a search. */
  readonly empty: ComponentChildren;
}): JSX.Element {
  const [search] = useQuery('q');
  const paging = usePaging();
  const query = { ...props.query, search, offset: paging.start, limit: PAGE_ROWS };
  const resource = useResource<Page<R>>(withQuery(props.url, query), POLL_MS);
  const empty = search === '' && paging.start === 0 ? props.empty : <Empty title="No matches" />;
  return (
    <Loaded resource={resource}>
      {({ items, total }) => (
        <>
          <Table {...props} rows={items} empty={empty} />
          <Pager paging={paging} total={total} />
        </>
      )}
    </Loaded>
  );
}
