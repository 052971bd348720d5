/** The schemas and the paging that the administrative listings share. */
import Type, { type TProperties, type TSchema } from 'typebox';
import type { Page } from '../../../../service/admin/admin-types.js';
import { PAGE_ITEMS_MAX } from '../../../../service/admin/connection-page.js';

export const LIMIT_DEFAULT = 100;

export const SEARCH_AND_LIMIT = {
  search: Type.Optional(
    Type.String({ maxLength: 512, description: 'must be up to 512 characters to look for' }),
  ),
  limit: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: PAGE_ITEMS_MAX,
      description: `must be 1 to ${PAGE_ITEMS_MAX}; the default is ${LIMIT_DEFAULT}`,
    }),
  ),
};

export const PAGING = {
  ...SEARCH_AND_LIMIT,
  offset: Type.Optional(
    Type.Integer({ minimum: 0, description: 'must be the number of items to skip' }),
  ),
};

export const TEXT_OR_NULL = Type.Union([Type.String(), Type.Null()]);

export function closed<P extends TProperties>(properties: P) {
  return Type.Object(properties, { additionalProperties: false });
}

export function pageSchema(item: TSchema, more: TProperties = {}) {
  const total = Type.Integer({ description: 'the matches of all pages' });
  return Type.Object({ total, items: Type.Array(item), ...more });
}

/** `search` ignores case, and looks in the texts of `textsOf`. */
export function pageOf<T>(
  all: readonly T[],
  query: { search?: string; offset?: number; limit?: number },
  textsOf: (item: T) => readonly string[],
): Page<T> {
  const { offset = 0, limit = LIMIT_DEFAULT } = query;
  const search = query.search?.toLowerCase() ?? '';
  const isMatch = (item: T) => textsOf(item).some((text) => text.toLowerCase().includes(search));
  const matches = search === '' ? all : all.filter(isMatch);
  return { total: matches.length, items: matches.slice(offset, offset + limit) };
}
