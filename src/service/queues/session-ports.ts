/** The parts of a session's service that queue operations use. Each call authorizes itself. */
import type { ControlOp, ControlResult } from '../../control/operations.js';
import type { TurnBatches } from '../../partition/turn-batches.js';
import type { Backend, MainBackend } from '../backend.js';
import type { SessionService } from '../delivery/subscriber.js';
import type { Session } from '../session.js';

type ClusterView = Pick<
  Backend,
  'nodeId' | 'clock' | 'configs' | 'image' | 'isCurrent' | 'leaders'
>;

export type QueueSession = SessionService &
  ClusterView & {
    readonly session: Session;
    control<K extends ControlOp['kind']>(
      operation: Extract<ControlOp, { kind: K }>,
      timeoutMs: number,
    ): Promise<ControlResult<K>>;
  };

export type ShardSession = QueueSession & { readonly publishRecord: TurnBatches['add'] };

export type MainSession = QueueSession & Pick<MainBackend, 'listGroups' | 'callGroup'>;
