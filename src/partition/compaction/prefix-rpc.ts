/**
 * The RPC by which a replica reads another replica's compacted prefix. Field names are part of the
 * peer protocol. Pure.
 */
import { isBytes, isCount, isText, orNull, shape } from '../../base/checks.js';
import type { PartitionKey } from '../../base/partition-key.js';
import type { NodeId, Offset } from '../../base/units.js';
import type { CancelCall, RpcCallback } from '../../replication/transport/rpc-session.js';
import type { RpcMethod } from '../routing/leader-rpc.js';

/** Which generations of a prefix the caller can use. The bounds are inclusive. */
export type PrefixBounds = {
  readonly endOffsetMin: Offset;
  readonly endOffsetMax: Offset;
  readonly cleanedOffsetMin: Offset;
};

export type PrefixRequest = {
  /** The caller. */
  readonly nodeId: NodeId;
  readonly bounds: PrefixBounds;
  /** From the previous chunk. Null starts a download, and pins the current generation for it. */
  readonly fingerprint: string | null;
  readonly position: number;
};

export type PrefixChunk = {
  readonly fingerprint: string;
  readonly totalBytes: number;
  readonly bytes: Uint8Array;
};

/** The response is null if the replica has no suitable, valid prefix. */
export const PREFIX_METHOD: RpcMethod<PrefixRequest, PrefixChunk | null> = {
  name: 'read-prefix',
  isRequest: shape({
    nodeId: isCount,
    bounds: shape({ endOffsetMin: isCount, endOffsetMax: isCount, cleanedOffsetMin: isCount }),
    fingerprint: orNull(isText),
    position: isCount,
  }),
  isResponse: orNull(shape({ fingerprint: isText, totalBytes: isCount, bytes: isBytes })),
};

export const PREFIX_TIMEOUT_MS = 10_000;

export type ReadPrefix = (
  source: NodeId,
  key: PartitionKey,
  request: PrefixRequest,
  done: RpcCallback<PrefixChunk | null>,
) => CancelCall;
