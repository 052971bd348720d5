/**
 * A send whose permission is not WRITE on its topic, such as one to a queue in memory. Only the
 * service layer creates these: a tidy rule keeps front ends from doing so.
 */
import type { PartitionKey } from '../../base/partition-key.js';
import type { WallMs } from '../../base/units.js';
import type { RecordInput } from '../../records/batch.js';

export class AuthorizedSend {
  readonly target: PartitionKey;
  /** Its creator has checked the headers. */
  readonly record: Omit<RecordInput, 'timestamp'>;
  readonly dueAtMs: WallMs | undefined;
  readonly #authorize: () => void;

  /** `authorize` runs at the commit, and throws like `Access.require`. */
  constructor(
    target: PartitionKey,
    content: { readonly record: AuthorizedSend['record']; readonly dueAtMs?: WallMs | undefined },
    authorize: () => void,
  ) {
    this.target = target;
    this.record = content.record;
    this.dueAtMs = content.dueAtMs;
    this.#authorize = authorize;
  }

  authorize(): void {
    this.#authorize();
  }
}
