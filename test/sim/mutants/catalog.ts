/**
 * Deliberate bugs that the tests must detect, as patches on the sources. When a change breaks a
 * patch, update the patch so that it introduces the same bug.
 */
import { DELIVERY_MUTANTS } from './delivery.js';
import type { Mutant } from './mutant.js';

export const MUTANTS: readonly Mutant[] = [
  // Raft
  {
    name: 'vote-without-log-check',
    killedBy: { seed: 5 },
    isQuick: true,
    patches: [{ in: 'src/raft', find: 'this.#core.log.isAtMost(epoch, end)', replace: 'true' }],
  },
  {
    name: 'ack-before-sync',
    killedBy: { seed: 1 },
    isQuick: true,
    patches: [
      { in: 'src/raft', find: 'this.#isAckDue = !isDurable', replace: 'this.#isAckDue = false' },
      { in: 'src/raft', find: 'minPosition(log.synced, log.matched)', replace: 'log.matched' },
    ],
  },
  {
    name: 'count-self-before-sync',
    killedBy: { seed: 1 },
    patches: [{ in: 'src/raft', find: 'return log.synced;', replace: 'return log.end;' }],
  },
  {
    name: 'commit-older-epoch',
    killedBy: { seed: 1 },
    isQuick: true,
    patches: [{ in: 'src/raft', find: 'if (!isOwnTerm) return;', replace: '' }],
  },
  {
    name: 'vote-before-durable',
    killedBy: { seed: 198 },
    patches: [
      {
        in: 'src/raft',
        find: 'if (this.isHardStateDurable',
        replace: "$& || message.type === 'voted'",
      },
    ],
  },
  {
    name: 'follower-serves-uncommitted',
    killedBy: { seed: 1 },
    patches: [
      {
        in: 'src/partition',
        find: '{ highWatermark } = replica; const { logStartOffset }',
        replace: 'highWatermark = log.logEnd.offset; const { logStartOffset }',
      },
    ],
  },
  {
    name: 'follower-reports-out-of-range',
    killedBy: { seed: 1 },
    patches: [
      {
        in: 'src/partition',
        find: "...fetchFailure('OFFSET_NOT_AVAILABLE')",
        replace: "...fetchFailure('OFFSET_OUT_OF_RANGE')",
      },
    ],
  },
  {
    name: 'no-prev-epoch-check',
    killedBy: { seed: 56 },
    patches: [
      {
        in: 'src/raft',
        find: '!log.hasEntryAt(prevEpoch, prevPosition)',
        replace: 'comparePositions(prevPosition, log.end) > 0',
      },
    ],
  },
  {
    name: 'same-term-after-restart',
    killedBy: { seed: 1 },
    patches: [
      {
        in: 'src/raft',
        find: 'core.enterTerm(core.term + 1);',
        replace: `const { term, votedFor } = core.config.hardState ?? {};
          if (term !== core.term || !votedFor || !isSameVoter(votedFor, core.self)) $&`,
      },
    ],
  },
  {
    name: 'watermark-without-min',
    killedBy: { seed: 7 },
    patches: [
      {
        in: 'src/raft',
        find: 'minPosition(commit, log.matched)',
        replace: 'minPosition(commit, log.end)',
      },
    ],
  },
  {
    name: 'serving-before-commit-reported',
    killedBy: { seed: 333 },
    patches: [
      {
        in: 'src/raft',
        find: '(commit, this.#servingFrom)',
        replace: '(this.#core.log.commit, this.#servingFrom)',
      },
    ],
  },
  {
    name: 'quiescent-while-behind',
    killedBy: { seed: 220 },
    patches: [
      { in: 'src/raft', find: 'const all = [log.end,', replace: 'return true; $&' },
      { in: 'src/raft', find: 'const isReached =', replace: 'return true; $&' },
      {
        in: 'src/raft',
        find: '!this.#isSane(message)',
        replace: '$& || this.quiescentPeers !== null',
      },
    ],
  },
  {
    name: 'quiescent-ignores-leader-loss',
    killedBy: { test: 'test/raft/scenarios.test.ts' },
    isQuick: true,
    patches: [
      { in: 'src/raft', find: 'leader.nodeId !== nodeId', replace: '$& || !this.needsTicks' },
    ],
  },
  {
    name: 'quiescent-ignores-step-down',
    killedBy: { seed: 40 },
    patches: [
      { in: 'src/raft', find: "this.#loseLeader(leader.nodeId, 'timeout');", replace: '' },
      { in: 'src/replication', find: 'const isSame = groups ===', replace: 'return; $&' },
    ],
  },
  {
    name: 'deferred-appends-not-sent',
    killedBy: { seed: 11 },
    patches: [{ in: 'src/replication', find: 'leader.sendDelayedAppends();', replace: ';' }],
  },
  {
    name: 'absent-in-sync',
    killedBy: { seed: 6 },
    isQuick: true,
    patches: [{ in: 'src/replication', find: '!f.hasLeft', replace: 'true' }],
  },
  {
    name: 'wiped-voter-keeps-identity',
    killedBy: { seed: 57 },
    patches: [
      { in: 'test/sim', find: 'node.wipe(directoryId)', replace: 'node.wipe(node.id.directoryId)' },
    ],
  },

  // Membership changes
  {
    name: 'voters-before-own-epoch',
    killedBy: { test: 'test/raft/voter-safety.test.ts' },
    isQuick: true,
    patches: [{ in: 'src/raft', find: 'if (!this.#host.isOpen()) return null;', replace: '' }],
  },
  {
    name: 'two-voter-changes',
    killedBy: { test: 'test/raft/voter-safety.test.ts' },
    isQuick: true,
    patches: [
      { in: 'src/raft', find: 'comparePositions(log.commit, last.at) <= 0', replace: 'false' },
    ],
  },
  {
    name: 'learner-counts',
    killedBy: { test: 'test/raft/voter-safety.test.ts' },
    isQuick: true,
    patches: [
      {
        in: 'src/raft',
        find: 'const positions = this.#peers.voters',
        replace: `const all = [...this.#peers.byNode.values()];
          all.sort((a, b) => comparePositions(b.match, a.match));
          const positions = [null, ...all].slice(0, this.#peers.voters.length)`,
      },
    ],
  },
  {
    name: 'old-voters-recover',
    killedBy: { test: 'test/raft/voter-safety.test.ts' },
    isQuick: true,
    patches: [{ in: 'src/raft', find: 'if (hasPartialLog) return false;', replace: '' }],
  },

  // Storage
  {
    name: 'truncate-on-any-damage',
    killedBy: { seed: 935 },
    patches: [
      { in: 'src/log', find: 'if (cut === null) return reasons;', replace: 'return reasons;' },
    ],
  },
  {
    name: 'index-not-truncated',
    killedBy: { seed: 333 },
    patches: [
      { in: 'src/log', find: 'this.offsetIndex.truncateTo(boundary.filePosition);', replace: '' },
      { in: 'src/log', find: 'this.timeIndex.truncateTo(boundary.offset);', replace: '' },
      { in: 'src/log', find: 'this.maxTimestampOffset >= boundary.offset', replace: 'false' },
      {
        in: 'src/log',
        find: 'if (header === null || nextOffsetOf(header) - 1 !== lastOffset) return null;',
        replace: "assert(header !== null, 'an index entry points to a batch');",
      },
    ],
  },
  {
    name: 'sync-overtakes-append',
    killedBy: { seed: 12 },
    isQuick: true,
    patches: [{ in: 'src/log', find: 'this.#afterWrites(file, then);', replace: 'then(null);' }],
  },
  {
    name: 'memory-counts-as-cached',
    killedBy: { seed: 34 },
    patches: [
      { in: 'src/replication', find: "=== 'cached' && !log.isBehind", replace: "=== 'cached'" },
    ],
  },
  {
    name: 'batches-overtake-control-entries',
    killedBy: { seed: 104 },
    patches: [
      { in: 'src/log', find: 'this.#held.some(({ path }) => path === file.path)', replace: 'true' },
    ],
  },
  {
    name: 'data-wal-commit-before-sync',
    killedBy: { seed: 6 },
    patches: [
      {
        in: 'src/log',
        find: 'if (this.isCommitted) return done(null);',
        replace: 'return done(null);',
      },
    ],
  },
  {
    name: 'data-wal-reclaimed-early',
    killedBy: { seed: 6 },
    patches: [{ in: 'src/log', find: 'isNeeded(oldest, owners)', replace: 'false' }],
  },
  {
    name: 'data-wal-not-truncated',
    killedBy: { seed: 286 },
    patches: [{ in: 'src/log', find: 'batches?.truncate(group, offset);', replace: '' }],
  },
  {
    name: 'data-wal-gap-ignored',
    killedBy: { seed: 37 },
    patches: [
      { in: 'src/log', find: 'return this.#from <= state.syncedOffset;', replace: 'return true;' },
    ],
  },
  {
    name: 'rename-without-directory-sync',
    killedBy: { seed: 14 },
    patches: [
      {
        in: 'src/testing',
        find: 'applyNames(node.durable, node.ops);',
        replace: "if (node.ops.at(-1)?.kind === 'rename') return null; $&",
      },
    ],
  },
  {
    name: 'sync-retried-after-error',
    killedBy: { seed: 5 },
    patches: [
      {
        in: 'src/testing',
        find: 'return errnoError(this.syncErrorCode, path);',
        replace: 'return null;',
      },
    ],
  },

  // Partitions
  {
    name: 'producers-not-rebuilt',
    killedBy: { seed: 1 },
    isQuick: true,
    patches: [
      { in: 'src/partition', find: 'else { replayProducers(disk, log, producers); }', replace: '' },
    ],
  },
  {
    name: 'duplicate-before-commit',
    killedBy: { seed: 2 },
    patches: [
      {
        in: 'src/partition',
        find: 'logAppendTimeMs: -1 }, options',
        replace: 'logAppendTimeMs: -1 }, { ...options, acks: 0 }',
      },
    ],
  },
  {
    name: 'retention-above-watermark',
    killedBy: { seed: 23 },
    patches: [
      {
        in: 'src/partition',
        find: 'replica.highWatermark); if (offset !== null)',
        replace: 'log.logEnd.offset); if (offset !== null)',
      },
    ],
  },
  {
    name: 'latest-before-first-commit',
    killedBy: { seed: 1 },
    isQuick: true,
    patches: [
      {
        in: 'src/partition',
        find: "done(offsetFailure('OFFSET_NOT_AVAILABLE')); return;",
        replace: '',
      },
    ],
  },
  {
    name: 'ack-outlives-leadership',
    killedBy: { test: 'test/partition/ack-waiters.test.ts' },
    isQuick: true,
    patches: [
      {
        in: 'src/partition',
        find: "role === 'leader' && leaderEpoch === this.#leaderEpoch",
        replace: 'true',
      },
    ],
  },

  // Consumer groups
  {
    name: 'offset-commit-acked-before-commit',
    killedBy: { seed: 32 },
    isQuick: true,
    patches: [{ in: 'src/coordinator', find: 'acks: -1', replace: 'acks: 1' }],
  },
  {
    name: 'empty-offset-while-loading',
    killedBy: { seed: 19 },
    patches: [
      {
        in: 'src/groups',
        find: 'if (refusal !== null) { done({ groupId,',
        replace: "if (refusal === 'NOT_COORDINATOR') { done({ groupId,",
      },
    ],
  },
  {
    name: 'generation-not-persisted',
    killedBy: { seed: 3 },
    patches: [
      {
        in: 'src/groups',
        find: 'this.generation = metadata.generation',
        replace: 'this.generation = 0',
      },
    ],
  },
  {
    name: 'generation-sent-before-commit',
    killedBy: { seed: 115 },
    patches: [{ in: 'src/groups', find: '-1), opened);', replace: '-1), null); opened(null);' }],
  },
  {
    name: 'old-generation-commits',
    killedBy: { seed: 43 },
    isQuick: true,
    patches: [
      {
        in: 'src/groups',
        find: '(this.#group, request); const member',
        replace:
          '(this.#group, { ...request, generationId: this.#group.generation }); const member',
      },
    ],
  },
  {
    name: 'offset-fetch-unconfirmed',
    killedBy: { seed: 404 },
    patches: [
      {
        in: 'src/coordinator',
        find: 'partition.replica.confirmLeadership(done)',
        replace: 'done(true)',
      },
    ],
  },
  {
    name: 'offset-of-deleted-topic',
    killedBy: { seed: 35 },
    patches: [
      { in: 'src/groups', find: 'sweep.isStale(catalog, topic, committed)', replace: 'false' },
    ],
  },
  {
    name: 'partition-reassigned-before-revoked',
    killedBy: { seed: 2, profile: 'groups' },
    patches: [{ in: 'src/groups', find: 'if (mayOwn(revoking))', replace: 'if (false)' }],
  },
  {
    name: 'consumer-session-never-expires',
    killedBy: { seed: 2, profile: 'groups' },
    patches: [
      {
        in: 'src/groups',
        find: 'session: this.env.deadlines.create(expire)',
        replace: 'session: this.env.deadlines.create(() => {})',
      },
    ],
  },

  // Control plane
  {
    name: 'controller-decides-before-applied',
    killedBy: { seed: 1, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: 'const { isServing } = replica;',
        replace: 'const isServing = this.controllerId === self.nodeId;',
      },
      {
        in: 'src/control',
        find: 'this.image.appliedOffset === replica.logEnd.offset',
        replace: 'true',
      },
    ],
  },
  {
    name: 'response-before-commit',
    killedBy: { seed: 1, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: 'if (decision.values.length > 0) this.#pending.push(pending);',
        replace: 'return this.#respond(pending); $&',
      },
    ],
  },
  {
    name: 'response-without-confirmation',
    killedBy: { seed: 1, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: 'this.#respondAfterConfirmation(pending);',
        replace: 'this.#respond(pending);',
      },
    ],
  },
  {
    name: 'outcome-not-remembered',
    killedBy: { seed: 3, profile: 'control' },
    patches: [{ in: 'src/control', find: '!REPEATABLE.includes(op.kind)', replace: 'false' }],
  },
  {
    name: 'refusal-not-remembered',
    killedBy: { seed: 5, profile: 'control' },
    patches: [
      { in: 'src/control', find: 'this.#responses.add(pending.requestId, pending);', replace: '' },
    ],
  },
  {
    name: 'producer-block-before-commit',
    killedBy: { seed: 1, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: 'if (decision.values.length > 0) this.#pending.push(pending);',
        replace: "if (op.kind === 'allocateProducerIds') return this.#respond(pending); $&",
      },
    ],
  },
  {
    name: 'snapshot-skips-last-batch',
    killedBy: { seed: 1, profile: 'control' },
    isQuick: true,
    patches: [
      {
        in: 'src/control',
        find: 'this.#image = applyBatch(',
        replace: 'this.stale = this.#image; $&',
      },
      {
        in: 'src/control',
        find: 'this.#leaderEpoch, image: this.#image',
        replace: `this.#leaderEpoch,
          image: { ...(this.stale ?? EMPTY_IMAGE), appliedOffset: this.#image.appliedOffset }`,
      },
    ],
  },
  {
    name: 'tombstones-dropped-early',
    killedBy: { seed: 161, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: 'this.#liveness.reconciledEverywhere(this.#image)',
        replace: 'this.#appliedOffset',
      },
    ],
  },
  {
    name: 'snapshot-drops-broker-configs',
    killedBy: { seed: 46, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: 'unpackConfigs(packed.brokerConfigs)',
        replace: 'unpackConfigs()',
      },
    ],
  },
  {
    name: 'broker-configs-skip-open-logs',
    killedBy: { seed: 92, profile: 'control' },
    patches: [
      { in: 'src/control', find: "return record.type === 'broker';", replace: 'return false;' },
    ],
  },
  {
    name: 'snapshot-drops-security',
    killedBy: { seed: 32, profile: 'control' },
    patches: [{ in: 'src/control', find: 'packed.security ?? []', replace: '[]' }],
  },
  {
    name: 'partition-numbers-reused',
    killedBy: { seed: 101, profile: 'control' },
    patches: [
      {
        in: 'src/control',
        find: '{ next, ranges: kept,',
        replace: '{ next: NUMBER_MIN, ranges: kept,',
      },
    ],
  },
  {
    name: 'revocation-is-lost',
    killedBy: { seed: 6, profile: 'control' },
    patches: [{ in: 'src/control', find: 'left.without(key)', replace: 'left' }],
  },
  {
    name: 'initial-user-returns',
    killedBy: { seed: 6, profile: 'control' },
    patches: [{ in: 'src/control', find: 'if (initialUsers.has(name)) return null;', replace: '' }],
  },
  {
    name: 'stale-image-is-current',
    killedBy: { seed: 32, profile: 'control' },
    patches: [
      { in: 'src/control', find: '&& known.incarnation === broker.incarnation', replace: '' },
    ],
  },
  {
    name: 'deletes-orphans',
    killedBy: { seed: 1, profile: 'control' },
    isQuick: true,
    patches: [
      {
        in: 'test/sim',
        find: '() => this.view,',
        replace: '() => ({ image: this.view.image, isCurrent: true }),',
      },
      {
        in: 'test/sim',
        find: "throw this.#violation(replica, 'sets aside');",
        replace: 'this.remove(replica, () => undefined);',
      },
    ],
  },

  // Transactions
  {
    name: 'open-transaction-is-stable',
    killedBy: { seed: 1, profile: 'transactions' },
    patches: [
      {
        in: 'src/partition',
        find: 'if (this.#unstable.size === 0) return limit;',
        replace: 'return limit;',
      },
    ],
  },
  {
    name: 'transactional-write-not-verified',
    killedBy: { seed: 3, profile: 'transactions' },
    patches: [
      {
        in: 'src/partition',
        find: '!this.#queue.has(producerId) && !opensTransaction()',
        replace: '!isImplicitAdd || ($&)',
      },
    ],
  },
  {
    name: 'late-end-txn-accepted',
    killedBy: { seed: 5, profile: 'transactions' },
    patches: [
      {
        in: 'src/transactions',
        find: 'if (request.isEpochBumped && isBeforeBump(current, request))',
        replace: "if (current.state === 'Ongoing') return prepare(current, request, inputs); $&",
      },
    ],
  },
  {
    name: 'markers-not-resumed',
    killedBy: { seed: 8, profile: 'transactions' },
    patches: [
      {
        in: 'src/transactions',
        find: 'this.#sendMarkers(transactionalId, transaction);',
        replace: 'this.#store.set(transactionalId, complete(transaction, 0));',
      },
    ],
  },
  {
    name: 'aborted-offsets-applied',
    killedBy: { seed: 1, profile: 'transactions' },
    patches: [{ in: 'src/groups', find: 'isCommit && isLive', replace: 'isLive' }],
  },

  // Compaction
  {
    name: 'aborted-record-supersedes',
    killedBy: { seed: 1, profile: 'compaction' },
    patches: [{ in: 'src/log', find: '|| aborted.isAborted(batch.header)', replace: '' }],
  },
  {
    name: 'tombstone-removed-at-once',
    killedBy: { seed: 1, profile: 'compaction' },
    patches: [
      { in: 'src/log', find: 'hasValue || this.#retainTombstone(offset)', replace: 'hasValue' },
    ],
  },
  {
    name: 'tombstone-does-not-supersede',
    killedBy: { seed: 1, profile: 'compaction' },
    patches: [{ in: 'src/log', find: 'keys.put(record.bytes', replace: 'if (record.hasValue) $&' }],
  },
  {
    name: 'marker-removed-before-its-records',
    killedBy: { seed: 1, profile: 'compaction' },
    patches: [
      { in: 'src/log', find: 'this.#awaitingMarker.delete(header.producerId)', replace: 'false' },
    ],
  },
  {
    name: 'aborted-range-outlives-marker',
    killedBy: { seed: 1, profile: 'compaction' },
    patches: [
      {
        in: 'src/partition',
        find: 'producers.transactions.aborted.trim(staged.endOffset);',
        replace: '',
      },
    ],
  },

  // Queue locks
  {
    name: 'lock-is-granted-before-its-commit',
    killedBy: { seed: 4, profile: 'locks' },
    patches: [
      {
        in: 'src/groups',
        find: "confirm({ kind: 'locked', queues })",
        replace: "done({ kind: 'locked', queues })",
      },
    ],
  },

  // Atomic commits
  {
    name: 'committed-acks-are-lost-in-a-failover',
    killedBy: { seed: 1, profile: 'atomic' },
    patches: [
      {
        in: 'src/delivery',
        find: 'this.committer.activate();',
        replace: 'this.#store.commits.acks.clear();',
      },
    ],
  },

  // MQTT sessions
  {
    name: 'pubrel-is-sent-before-its-commit',
    killedBy: { seed: 2, profile: 'mqtt' },
    patches: [
      {
        in: 'src/service',
        find: 'session.save(() => session.listener.sendRelease(slot.packetId));',
        replace: 'session.listener.sendRelease(slot.packetId);',
      },
    ],
  },
  {
    name: 'new-connection-overtakes-the-old-will',
    killedBy: { seed: 1, profile: 'mqtt' },
    patches: [{ in: 'src/service', find: 'state.hasEarlierWill === true', replace: 'false' }],
  },
  {
    name: 'retained-will-is-not-fenced',
    killedBy: { test: 'test/delivery/mqtt/will-publisher.test.ts' },
    patches: [
      { in: 'src/delivery', find: 'this.#tokens.get(call.writer) === call.token', replace: 'true' },
    ],
  },
  {
    name: 'resumed-coordinator-skips-its-uncommitted-records',
    killedBy: { seed: 4, profile: 'atomic' },
    patches: [
      {
        in: 'src/coordinator',
        find: 'loader.step(log.logEndOffset,',
        replace: 'loader.step(log.highWatermark,',
      },
    ],
  },
  {
    name: 'low-disk-refuses-acks',
    killedBy: { seed: 2, profile: 'locks' },
    patches: [
      {
        in: 'src/partition',
        find: '(options.isInternal !== true || isHistoryTopic(this.topic))',
        replace: 'true',
      },
    ],
  },
  {
    name: 'cut-link-is-not-relayed',
    killedBy: { seed: 1, profile: 'locks' },
    patches: [
      { in: 'src/replication', find: 'this.#relays.set(relay, REPLY_TICKS);', replace: '' },
    ],
  },

  ...DELIVERY_MUTANTS,
  {
    name: 'audit-forgets-trimmed-messages',
    killedBy: { seed: 1, profile: 'delivery' },
    patches: [
      {
        in: 'src/delivery',
        find: 'floor - ledger.startOffset',
        replace: 'floor - backlog.logStartOffset',
      },
    ],
  },
];
