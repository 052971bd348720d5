/** The URLs and response types of the `/queues` routes. */
import type { Page } from '../../service/admin/admin-types.js';
import type { Depth, SubscriptionSummary } from '../../service/queues/queue-views.js';
import { href } from '../router.js';
import { path, type Query, withQuery } from '../url.js';

export type SubscriptionRef = { readonly topic: string; readonly name: string };

export type SubscriptionList = Page<SubscriptionSummary>;

export type Subscription = Depth & {
  readonly isPaused: boolean;
  readonly isStateFull: boolean;
  readonly moveRefusal: string | null;
  readonly totals: Readonly<Record<string, number>>;
  readonly configs: Readonly<Record<string, string>>;
  readonly partitions: readonly (object | null)[];
};

export type Message = {
  readonly partition: number;
  readonly offset: number;
  readonly timestamp: number;
  readonly attempts: number;
  readonly untilMs: number | null;
  readonly id?: string;
  readonly tag?: string;
  readonly priority?: number;
  readonly key: string | null;
  readonly keyEncoding?: string;
  readonly value: string | null;
  readonly valueEncoding?: string;
  readonly headers: readonly { key: string; value: string | null; encoding?: string }[];
  readonly deadLetter?: {
    readonly reason: string;
    readonly detail: string | null;
    readonly attempts: number;
    readonly origin: {
      readonly topic: string;
      readonly partition: number | null;
      readonly offset: number | null;
      readonly subscription: string | null;
    };
  };
};

/** `route` follows `/queues/{topic}/`. */
export function routeOf({ topic, name }: SubscriptionRef, route: string, query?: Query): string {
  return withQuery(`${path`/queues/${topic}`}/${route}`, { subscription: name, ...query });
}

/** Null for the two names that a browser removes from a path, which would then name the queue. */
export function subscriptionUrl({ topic, name }: SubscriptionRef): string | null {
  return name === '.' || name === '..' ? null : path`/queues/${topic}/subscriptions/${name}`;
}

export function queueHref(topic: string, name: string | null = topic): string {
  return href(path`/queues/${topic}`, { subscription: name === topic ? null : name });
}
