/** Routing by the URL's fragment, `#/path?query`, so that every view has a link on every node. */
import { Store, useStore } from './store.js';
import { type Query, withQuery } from './url.js';

export type Route = { readonly path: string; readonly query: Readonly<Record<string, string>> };

/** `params` has the decoded `:name` segments of the page's path. */
export type PageProps = { readonly params: Readonly<Record<string, string>> };

const route = new Store(currentRoute());
addEventListener('hashchange', () => route.set(currentRoute()));

/** The target of a link. Encode the names in `to` with the `path` tag. */
export function href(to: string, query?: Query): string {
  return `#${withQuery(to, query)}`;
}

export function navigate(to: string, query?: Query): void {
  location.hash = href(to, query);
}

export function useRoute(): Route {
  return useStore(route);
}

/** Changes some query parameters without a new history entry. Null removes one. */
export function updateQuery(changes: Query): void {
  history.replaceState(null, '', href(route.value.path, { ...route.value.query, ...changes }));
  route.set(currentRoute());
}

/** State that is kept in the URL. */
export function useQuery(name: string, fallback = ''): [string, (value: string) => void] {
  const value = useRoute().query[name] ?? fallback;
  return [value, (next) => updateQuery({ [name]: next === fallback ? null : next })];
}

/** The decoded `:name` segments, or null if the path does not fit the pattern. */
export function matchPath(pattern: string, actual: string): Record<string, string> | null {
  const [wanted, found] = [pattern.split('/'), actual.split('/')];
  if (wanted.length !== found.length) return null;
  const params: Record<string, string> = {};
  for (const [i, part] of wanted.entries()) {
    const segment = found[i] as string;
    if (part.startsWith(':') && segment !== '') params[part.slice(1)] = decode(segment);
    else if (part !== segment) return null;
  }
  return params;
}

function currentRoute(): Route {
  const [, path = '', search = ''] = /^#?([^?]*)\??(.*)$/s.exec(location.hash) ?? [];
  const query = Object.fromEntries(new URLSearchParams(search));
  return { path: path.replace(/\/$/, '') || '/', query };
}

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    // A typed URL with a bare percent sign.
    return segment;
  }
}
