/** Typed samples of what replicas exchange about compaction. */
import type { CompactionEntry } from '#src/base/control-entry.js';
import type { PrefixChunk, PrefixRequest } from '#src/partition/compaction/prefix-rpc.js';
import type { RaftMessage } from '#src/raft/messages.js';
import { raftMessages } from './peer-samples.js';

export const entry: CompactionEntry = {
  kind: 'compaction',
  epoch: 1,
  at: { offset: 2, marks: 3 },
  pointOffset: 4,
  horizonOffset: 5,
  cleaned: [{ offset: 6, atMs: 7 }],
};

export const messages = raftMessages.flatMap((message): RaftMessage[] => {
  if (message.type === 'append') return [{ ...message, slices: [{ kind: 'mark', mark: entry }] }];
  if (message.type === 'appended') return [{ ...message, cleanedOffset: 8 }];
  return message.type === 'snapshot' ? [{ ...message, isOffer: true }] : [];
});

export const prefixCall: readonly [PrefixRequest, PrefixChunk] = [
  {
    nodeId: 1,
    bounds: { endOffsetMin: 2, endOffsetMax: 3, cleanedOffsetMin: 4 },
    fingerprint: 's5',
    position: 6,
  },
  { fingerprint: 's7', totalBytes: 8, bytes: Buffer.of(9) },
];
