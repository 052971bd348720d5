/** What the sessions of one thread share in order to consume. It checks no ACLs. */
import { LograftError } from '../../base/errors.js';
import { Prng } from '../../base/prng.js';
import type {
  CallDispatcher,
  DispatcherCalls,
  DispatcherError,
  SubscriptionPartition,
} from '../../delivery/dispatcher-calls.js';
import type { Backend } from '../backend.js';
import { perThread } from '../per-thread.js';
import { tasksOf } from '../tasks.js';
import { Availability } from './availability.js';
import { BodyReader } from './body-reader.js';
import { ConsumerRegistry } from './consumer-registry.js';
import { DispatcherClient } from './dispatcher-client.js';
import { SharedTicker } from './shared-ticker.js';

export const deliveryOf = perThread((backend: Backend) => new ThreadDelivery(backend));

export class ThreadDelivery {
  readonly call: CallDispatcher;
  readonly bodies: BodyReader;
  readonly availability: Availability;
  readonly ticker: SharedTicker;
  readonly consumers: ConsumerRegistry;
  readonly random: Prng;

  constructor(backend: Backend) {
    this.random = new Prng(backend.nodeId);
    this.ticker = new SharedTicker(tasksOf(backend));
    this.call = new DispatcherClient(backend, this.ticker).call;
    this.consumers = new ConsumerRegistry(backend, this.ticker);
    this.bodies = new BodyReader(backend);
    this.availability = new Availability(this.call, (run) => backend.clock.soon(run));
  }

  /** @throws LograftError NOT_FOUND, TIMED_OUT */
  ask<M extends keyof DispatcherCalls>(
    method: M,
    target: SubscriptionPartition,
    request: DispatcherCalls[M][0],
  ): Promise<DispatcherCalls[M][1]> {
    return new Promise((resolve, reject) => {
      this.call(method, target, request, (response) => {
        if (typeof response === 'string') reject(dispatcherError(response));
        else resolve(response);
      });
    });
  }
}

export function dispatcherError(error: DispatcherError): LograftError {
  switch (error) {
    case 'UNKNOWN_SUBSCRIPTION':
      return new LograftError('NOT_FOUND', 'the subscription has been deleted');
    case 'UNAVAILABLE':
      return new LograftError('TIMED_OUT', "the subscription's dispatcher is unavailable");
    case 'INDEFINITE':
      return new LograftError('TIMED_OUT', 'the dispatcher did not confirm: the result is unknown');
  }
}
