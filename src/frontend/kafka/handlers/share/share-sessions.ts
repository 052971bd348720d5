/**
 * The share sessions of one shard. As in Kafka, a session ends with its connection. Only that
 * connection can use it, so no client can settle the records of another by guessing a member id.
 */
import { FEATURE_LEVEL_QUEUES } from '../../../../control/image/records.js';
import { SHARE_ID_LENGTH_MAX as ID_LENGTH_MAX } from '../../../../groups/limits.js';
import {
  SESSION_CLOSE_EPOCH,
  SESSION_OPEN_EPOCH,
  type ShareAcknowledgeRequest as Request,
} from '../../../../protocol/kafka/messages/share-acknowledge.js';
import type { ShardService } from '../../../../service/service.js';
import { ShareSession } from './share-session.js';
import { type Status, status } from './share-status.js';

const SESSIONS_MAX = 10_000;
const CONNECTION_SESSIONS_MAX = 16;
/** In all sessions together. */
const PARTITIONS_MAX = 200_000;
const SESSION_PARTITIONS_MAX = 10_000;
const SESSION_EPOCH_MAX = 2 ** 31 - 1;

/** A connection is identified by its disconnect callbacks. */
type Connection = Set<() => void>;

export class ShareSessions {
  readonly #byConnection = new Map<Connection, Map<string, ShareSession>>();
  /** Each open session, and its part of `#partitionCount`. */
  readonly #reserved = new Map<ShareSession, number>();
  #partitionCount = 0;

  /** Finds or opens the session of a request, and advances its epoch. */
  enter(
    context: ShardService,
    connection: Connection,
    request: Request,
    mayOpen: boolean,
  ): ShareSession | Status {
    const { groupId, memberId, shareSessionEpoch } = request;
    if (context.isCurrent() && context.image().featureLevel < FEATURE_LEVEL_QUEUES)
      return status(
        'UNSUPPORTED_VERSION',
        `Share groups require feature level ${FEATURE_LEVEL_QUEUES}.`,
      );
    if (!groupId || !memberId || Math.max(groupId.length, memberId.length) > ID_LENGTH_MAX)
      return status(
        'INVALID_REQUEST',
        `GroupId and MemberId need 1 to ${ID_LENGTH_MAX} characters.`,
      );
    if (!context.access.authorize('READ', 'GROUP', groupId))
      return status('GROUP_AUTHORIZATION_FAILED');
    if (shareSessionEpoch === SESSION_OPEN_EPOCH) {
      if (!mayOpen)
        return status('INVALID_SHARE_SESSION_EPOCH', 'Only ShareFetch opens a session.');
      return this.#open(new ShareSession(context, groupId), connection, request);
    }
    const session = this.#byConnection.get(connection)?.get(nameOf(request));
    if (session === undefined) return status('SHARE_SESSION_NOT_FOUND');
    if (shareSessionEpoch === SESSION_CLOSE_EPOCH) return session;
    if (shareSessionEpoch !== session.sessionEpoch)
      return status('INVALID_SHARE_SESSION_EPOCH', `The next epoch is ${session.sessionEpoch}.`);
    session.sessionEpoch = (shareSessionEpoch % SESSION_EPOCH_MAX) + 1;
    return session;
  }

  /** Returns false if the session may not grow by `added` partitions. */
  reserve(session: ShareSession, added: number): boolean {
    const size = session.size + added;
    const total = this.#partitionCount + size - (this.#reserved.get(session) ?? 0);
    if (size > SESSION_PARTITIONS_MAX || total > PARTITIONS_MAX) return false;
    this.#partitionCount = total;
    this.#reserved.set(session, size);
    return true;
  }

  close(connection: Connection, request: Request): void {
    const sessions = this.#byConnection.get(connection);
    const session = sessions?.get(nameOf(request));
    sessions?.delete(nameOf(request));
    if (session !== undefined) this.#release(session);
  }

  #open(session: ShareSession, connection: Connection, request: Request): ShareSession | Status {
    this.close(connection, request);
    const sessions = this.#byConnection.get(connection) ?? this.#register(connection);
    if (this.#reserved.size >= SESSIONS_MAX || sessions.size >= CONNECTION_SESSIONS_MAX)
      return status('SHARE_SESSION_LIMIT_REACHED', 'There are too many share sessions.');
    sessions.set(nameOf(request), session);
    this.#reserved.set(session, 0);
    return session;
  }

  #register(connection: Connection): Map<string, ShareSession> {
    const sessions = new Map<string, ShareSession>();
    this.#byConnection.set(connection, sessions);
    connection.add(() => {
      if (!this.#byConnection.delete(connection)) return;
      for (const session of sessions.values()) this.#release(session);
    });
    return sessions;
  }

  #release(session: ShareSession): void {
    this.#partitionCount -= this.#reserved.get(session) ?? 0;
    this.#reserved.delete(session);
    session.close();
  }
}

function nameOf({ groupId, memberId }: Request): string {
  return JSON.stringify([groupId, memberId]);
}
