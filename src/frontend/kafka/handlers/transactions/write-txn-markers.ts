/**
 * WriteTxnMarkers: an administrator aborts a hanging transaction (KIP-664). Coordinators do not use
 * this API, so a commit marker could only break atomicity, and is refused.
 */
import { acceptsTransactions } from '../../../../base/partition-key.js';
import type { Decoded, Encodable } from '../../../../protocol/kafka/schema.js';
import { gather, gatherPartitions } from '../../../../service/gather.js';
import type { ShardService } from '../../../../service/service.js';
import { hasTransactions } from '../../../../service/transaction-lookup.js';
import type { writeTxnMarkersApi } from '../../../../protocol/kafka/messages/write-txn-markers.js';
import type { Handler } from '../../handler.js';
import { codeOf, kafkaCode } from '../error-code.js';
import { unknownPartition } from '../topic-lookup.js';
import { markerDenial } from '../../../../service/access/partition-rules.js';

type Marker = Decoded<typeof writeTxnMarkersApi.request>['markers'][number];
type MarkerResult = Encodable<typeof writeTxnMarkersApi.response>['markers'][number];
type PartitionResult = MarkerResult['topics'][number]['partitions'][number];

export const writeTxnMarkers: Handler<typeof writeTxnMarkersApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const write = (marker: Marker, done: (result: MarkerResult) => void): void => {
    gatherPartitions<number, PartitionResult>(
      marker.topics.map(({ name, partitionIndexes }) => ({ name, partitions: partitionIndexes })),
      (name, partitionIndex, settle) => {
        abort(context, marker, name, partitionIndex, (errorCode) =>
          settle({ partitionIndex, errorCode }),
        );
      },
      (topics) => done({ producerId: marker.producerId, topics }),
    );
  };
  gather(request.markers, write, (markers) => respond({ markers }));
};

function abort(
  context: ShardService,
  marker: Marker,
  name: string,
  partition: number,
  done: (errorCode: number) => void,
): void {
  const { producerId, producerEpoch, coordinatorEpoch } = marker;
  const denial = markerDenial(context.access);
  if (denial !== null) return done(codeOf(denial));
  const topic = context.image().topics.get(name);
  if (topic?.partitions[partition] === undefined) return done(codeOf(unknownPartition(context)));
  if (!hasTransactions(context.image())) return done(kafkaCode('UNSUPPORTED_VERSION'));
  if (!acceptsTransactions(name)) return done(kafkaCode('INVALID_TOPIC_EXCEPTION'));
  if (marker.transactionResult || producerId < 0 || producerEpoch < 0) {
    return done(kafkaCode('INVALID_REQUEST'));
  }
  const isEpochBumped = marker.transactionVersion >= 2;
  context.abortTransaction(
    { topicId: topic.topicId, partition },
    { producerId, producerEpoch, coordinatorEpoch, isEpochBumped },
    (error) => done(error === null ? kafkaCode('NONE') : codeOf(error)),
  );
}
