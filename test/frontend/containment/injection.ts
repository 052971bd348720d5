/** Makes methods of an in-process cluster throw, and collects what the cluster contains. */
import { subscribe } from 'node:diagnostics_channel';
import {
  CONTAINED_ERROR_CHANNEL,
  type ContainedError,
} from '#src/observability/contained-errors.js';

type Method = (this: unknown, ...args: never[]) => unknown;

const contained: ContainedError[] = [];
const restorers: (() => void)[] = [];

subscribe(CONTAINED_ERROR_CHANNEL, (error) => contained.push(error as ContainedError));

export function fault(): never {
  throw new Error('injected by a test');
}

/** Until {@link restoreAll}, `wrapper` is called in place of the method, and may call it. */
export function wrap<Args extends unknown[]>(
  target: object,
  name: string,
  wrapper: (call: () => unknown, ...args: Args) => unknown,
): void {
  const methods = target as Record<string, Method>;
  const original = methods[name] as Method;
  methods[name] = function (...args) {
    return wrapper(() => original.apply(this, args), ...(args as unknown as Args));
  };
  restorers.push(() => {
    methods[name] = original;
  });
}

export function throwOnce(target: object, name: string): void {
  let hasThrown = false;
  wrap(target, name, (call) => {
    if (hasThrown) return call();
    hasThrown = true;
    fault();
  });
}

export function restoreAll(): void {
  for (const restore of restorers.splice(0).reverse()) restore();
}

/** What has been contained since the last call. */
export function takeContained(): ContainedError[] {
  return contained.splice(0);
}

export function takeDomains(): string[] {
  return takeContained().map(({ domain }) => domain);
}
