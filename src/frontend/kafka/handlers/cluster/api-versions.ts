/** ApiVersions: the supported API versions and the cluster's finalized feature level. */
import {
  FEATURE_LEVEL_QUEUES,
  FEATURE_LEVEL_TRANSACTIONS,
} from '../../../../control/image/records.js';
import { FEATURE_LEVEL_CONSUMER_GROUPS } from '../../../../groups/consumer/consumer-environment.js';
import { advertisedApis } from '../../../../protocol/kafka/api-keys.js';
import type { apiVersionsApi } from '../../../../protocol/kafka/messages/api-versions.js';
import { consumerGroupDescribeApi } from '../../../../protocol/kafka/messages/consumer-group-describe.js';
import { consumerGroupHeartbeatApi } from '../../../../protocol/kafka/messages/consumer-group-heartbeat.js';
import { offsetCommitApi } from '../../../../protocol/kafka/messages/offset-commit.js';
import { offsetFetchApi } from '../../../../protocol/kafka/messages/offset-fetch.js';
import { addOffsetsToTxnApi } from '../../../../protocol/kafka/messages/add-offsets-to-txn.js';
import { addPartitionsToTxnApi } from '../../../../protocol/kafka/messages/add-partitions-to-txn.js';
import { describeTransactionsApi } from '../../../../protocol/kafka/messages/describe-transactions.js';
import { endTxnApi } from '../../../../protocol/kafka/messages/end-txn.js';
import { listTransactionsApi } from '../../../../protocol/kafka/messages/list-transactions.js';
import { produceApi } from '../../../../protocol/kafka/messages/produce.js';
import { txnOffsetCommitApi } from '../../../../protocol/kafka/messages/txn-offset-commit.js';
import { writeTxnMarkersApi } from '../../../../protocol/kafka/messages/write-txn-markers.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

/** The feature level, as Kafka's `kafka-features.sh` shows it. */
const FEATURE = 'lograft.feature.level';
const FEATURE_LEVEL_MIN = 1;

/** Version 2 tells clients to use KIP-890's implicit adds and epoch bumps. */
const TRANSACTION_FEATURE = { name: 'transaction.version', minVersion: 0, maxVersion: 2 };
const SHARE_FEATURE = { name: 'share.version', minVersion: 0, maxVersion: 1 };
/** Older clients cannot parse a supported feature whose minimum is 0. */
const ZERO_MINIMUM_SINCE = 4;

/** Names and versions of clients may end up in metrics (KIP-511). */
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
const SOFTWARE_SINCE = 3;

/** The first version of each API that belongs to KIP-848. */
const CONSUMER_GROUP_VERSIONS: ReadonlyMap<number, number> = new Map([
  [consumerGroupHeartbeatApi.key, 0],
  [consumerGroupDescribeApi.key, 0],
  [offsetCommitApi.key, 9],
  [offsetFetchApi.key, 9],
]);

/** The first version of each API that needs transactions. */
const TRANSACTION_VERSIONS: ReadonlyMap<number, number> = new Map([
  [addOffsetsToTxnApi.key, 0],
  [addPartitionsToTxnApi.key, 0],
  [describeTransactionsApi.key, 0],
  [endTxnApi.key, 0],
  [listTransactionsApi.key, 0],
  [writeTxnMarkersApi.key, 0],
  [txnOffsetCommitApi.key, 0],
  [produceApi.key, 12],
]);

const SHARE_VERSIONS: ReadonlyMap<number, number> = new Map(
  advertisedApis().flatMap(({ name, key }) => (name.includes('Share') ? [[key, 0]] : [])),
);

export const apiVersions: Handler<typeof apiVersionsApi> = (context, request, info, respond) => {
  const software = [request.clientSoftwareName, request.clientSoftwareVersion];
  if (info.apiVersion >= SOFTWARE_SINCE && !software.every((text) => SOFTWARE.test(text))) {
    return respond({ errorCode: kafkaCode('INVALID_REQUEST'), apiKeys: [] });
  }
  const { featureLevel: level } = context.image();
  const maxVersion = context.settings.featureLevelMax;
  const hasLevel = level >= FEATURE_LEVEL_MIN;
  respond({
    errorCode: kafkaCode('NONE'),
    // A starting node may not know the level yet. Clients keep this list for the whole connection,
    // and a running consumer treats a missing API as fatal.
    apiKeys: advertisedVersions(context.isCurrent() ? level : maxVersion),
    supportedFeatures: [
      { name: FEATURE, minVersion: FEATURE_LEVEL_MIN, maxVersion },
      ...(info.apiVersion >= ZERO_MINIMUM_SINCE ? [SHARE_FEATURE, TRANSACTION_FEATURE] : []),
    ],
    // The epoch must grow with every change. All features follow the level, so it serves as one.
    finalizedFeaturesEpoch: hasLevel ? level : -1,
    finalizedFeatures: finalizedFeatures(level),
  });
};

export function finalizedFeatures(
  level: number,
): { name: string; minVersionLevel: number; maxVersionLevel: number }[] {
  if (level < FEATURE_LEVEL_MIN) return [];
  const own = { name: FEATURE, minVersionLevel: FEATURE_LEVEL_MIN, maxVersionLevel: level };
  const enabled = [
    ...(level < FEATURE_LEVEL_QUEUES ? [] : [SHARE_FEATURE]),
    ...(level < FEATURE_LEVEL_TRANSACTIONS ? [] : [TRANSACTION_FEATURE]),
  ].map(({ name, maxVersion: max }) => ({ name, minVersionLevel: max, maxVersionLevel: max }));
  return [own, ...enabled];
}

/** Also used in the version 0 response to an unsupported ApiVersions version. */
export function advertisedVersions(
  featureLevel: number,
): { apiKey: number; minVersion: number; maxVersion: number }[] {
  const hidden = new Map([
    ...(featureLevel < FEATURE_LEVEL_CONSUMER_GROUPS ? CONSUMER_GROUP_VERSIONS : []),
    ...(featureLevel < FEATURE_LEVEL_TRANSACTIONS ? TRANSACTION_VERSIONS : []),
    ...(featureLevel < FEATURE_LEVEL_QUEUES ? SHARE_VERSIONS : []),
  ]);
  return advertisedApis()
    .map(({ key, advertised }) => ({
      apiKey: key,
      minVersion: advertised.min,
      maxVersion: Math.min(advertised.max, (hidden.get(key) ?? Infinity) - 1),
    }))
    .filter(({ minVersion, maxVersion }) => minVersion <= maxVersion);
}
