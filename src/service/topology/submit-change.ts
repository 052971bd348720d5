/** Sends an authorized topology change to the controller, unless it is known to change nothing. */
import { LograftError } from '../../base/errors.js';
import type { Offset } from '../../base/units.js';
import {
  CHANGE_LIMITS,
  isTopologyChange,
  type TopologyChange,
} from '../../control/image/topology/changes.js';
import { checkChange } from '../../control/image/topology/check-change.js';
import { failed } from '../../control/image/topology/refusals.js';
import type { ControlError, ControlResult } from '../../control/operations.js';
import type { Backend } from '../backend.js';
import { TopologyError } from './topology-error.js';

const CONTROL_TIMEOUT_MS = 15_000;

/** These pass once the missing nodes are live. */
const TRANSIENT: readonly ControlError[] = ['STALE_BROKER_EPOCH', 'INVALID_REPLICATION_FACTOR'];

/** Per thread: every live node is known to have applied the metadata below this offset. */
const propagatedOffsets = new WeakMap<Backend, Offset>();

/** Resolves, once every live node has the result, with whether anything was written. */
export async function submitChange(backend: Backend, change: TopologyChange): Promise<boolean> {
  if (!isTopologyChange(change)) throw new TopologyError(failed(CHANGE_LIMITS));
  const image = backend.image();
  // A newer image may hold a concurrent declaration that has not reached the other nodes yet.
  const isPropagated = image.appliedOffset === propagatedOffsets.get(backend);
  if (isPropagated && checkChange(image, change) === 'unchanged') return false;
  for (;;) {
    const result = await backend.control({ kind: 'changeTopology', change }, CONTROL_TIMEOUT_MS);
    const { offset, value } = result as ControlResult<'changeTopology'>;
    const { error, message, reason = 'PRECONDITION_FAILED', isChanged = false } = value;
    if (error === null) {
      propagatedOffsets.set(backend, offset);
      return isChanged;
    }
    if (TRANSIENT.includes(error)) throw new LograftError('TIMED_OUT', message ?? error);
    if (!isChanged) throw new TopologyError({ reason, message });
  }
}
