/** Builds paths and query strings, for API requests and for links alike. */

/** Entries that are null, undefined or empty are left out. */
export type Query = Readonly<Record<string, string | number | boolean | null | undefined>>;

/** A template tag that percent-encodes each value. */
export function path(parts: TemplateStringsArray, ...values: readonly (string | number)[]): string {
  return String.raw({ raw: parts }, ...values.map(encodeURIComponent));
}

export function withQuery(base: string, query: Query = {}): string {
  const pairs = Object.entries(query).flatMap(([name, value]) =>
    (value ?? '') === '' ? [] : `${name}=${encodeURIComponent(String(value))}`,
  );
  return pairs.length === 0 ? base : `${base}?${pairs.join('&')}`;
}
