/** Asks a queue partition's leader to delete the records below an offset. True once committed. */
import { isCount, isFlag } from '../../base/checks.js';
import type { Offset } from '../../base/units.js';
import type { RpcMethod } from '../../partition/routing/leader-rpc.js';

export const TRIM_TIMEOUT_MS = 5_000;

export const TRIM_METHOD: RpcMethod<Offset, boolean> = {
  name: 'queue-trim',
  isRequest: isCount,
  isResponse: isFlag,
};
