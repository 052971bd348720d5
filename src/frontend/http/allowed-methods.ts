/**
 * Records the methods of each route, so that a request with another method gets 405 and an Allow
 * header instead of 404 (RFC 9110 §15.5.6). Main thread.
 */
import type { FastifyInstance } from 'fastify';

type Route = { readonly segments: readonly string[]; readonly methods: readonly string[] };

export class AllowedMethods {
  readonly #routes: Route[] = [];

  /** Must be constructed before the first route is added. */
  constructor(app: FastifyInstance) {
    app.addHook('onRoute', ({ url, method }) => {
      this.#routes.push({ segments: url.split('/'), methods: [method].flat() });
    });
  }

  /** The sorted methods of a path; empty if no route matches it. */
  of(path: string): string[] {
    const segments = path.split('/');
    const known = this.#routes.filter((route) => isLike(route.segments, segments));
    return [...new Set(known.flatMap(({ methods }) => methods))].sort();
  }
}

function isLike(route: readonly string[], path: readonly string[]): boolean {
  const isSame = (segment: string, i: number): boolean =>
    segment.startsWith(':') ? path[i] !== '' : segment === path[i];
  return route.length === path.length && route.every(isSame);
}
