/** How one thread authenticates its peer connections. */
import type { NodeId } from '../../../base/units.js';
import type { AuthFailures } from './auth-failures.js';
import type { Preface } from './auth-frames.js';

export type PeerMethod = 'none' | Preface['method'];

export type PeerSecurity = {
  /** Used for dialing. There is no fallback, so a connection cannot be downgraded. */
  readonly method: PeerMethod;
  /** Includes `method`. */
  readonly accepted: readonly PeerMethod[];
  readonly secrets: readonly Uint8Array[];
  /** The host names and addresses of each configured node. */
  readonly hosts: ReadonlyMap<NodeId, readonly string[]>;
  readonly failures: Pick<AuthFailures, 'record'>;
};
