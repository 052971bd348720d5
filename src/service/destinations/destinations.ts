/** `service.destinations`: ActiveMQ's queues and topics for one session. Shard thread. */
import type { ClientSession } from './client-session.js';
import { type ClientOptions, DestinationClient } from './destination-client.js';

export class Destinations {
  readonly #session: ClientSession;

  constructor(session: ClientSession) {
    this.#session = session;
  }

  /** Once per connection, after its login. */
  connect(options: ClientOptions): DestinationClient {
    return new DestinationClient(this.#session, options);
  }
}
