/** ApiVersions: the supported API versions and the cluster's finalized feature level. */
import { FEATURE_LEVEL_CONSUMER_GROUPS } from '../../../../groups/consumer/consumer-environment.js';
import { advertisedApis } from '../../../../protocol/kafka/api-keys.js';
import type { apiVersionsApi } from '../../../../protocol/kafka/messages/api-versions.js';
import { consumerGroupDescribeApi } from '../../../../protocol/kafka/messages/consumer-group-describe.js';
import { consumerGroupHeartbeatApi } from '../../../../protocol/kafka/messages/consumer-group-heartbeat.js';
import { offsetCommitApi } from '../../../../protocol/kafka/messages/offset-commit.js';
import { offsetFetchApi } from '../../../../protocol/kafka/messages/offset-fetch.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

/** The feature level, as Kafka's `kafka-features.sh` shows it. */
export const FEATURE = 'lograft.feature.level';
const FEATURE_LEVEL_MIN = 1;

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
    supportedFeatures: [{ name: FEATURE, minVersion: FEATURE_LEVEL_MIN, maxVersion }],
    // The epoch must grow with every change. The only feature's level does, so it serves as one.
    finalizedFeaturesEpoch: hasLevel ? level : -1,
    finalizedFeatures: hasLevel
      ? [{ name: FEATURE, maxVersionLevel: level, minVersionLevel: FEATURE_LEVEL_MIN }]
      : [],
  });
};

/** Also used in the version 0 response to an unsupported ApiVersions version. */
export function advertisedVersions(
  featureLevel: number,
): { apiKey: number; minVersion: number; maxVersion: number }[] {
  const hidden = featureLevel < FEATURE_LEVEL_CONSUMER_GROUPS ? CONSUMER_GROUP_VERSIONS : null;
  return advertisedApis()
    .map(({ key, advertised }) => ({
      apiKey: key,
      minVersion: advertised.min,
      maxVersion: Math.min(advertised.max, (hidden?.get(key) ?? Infinity) - 1),
    }))
    .filter(({ minVersion, maxVersion }) => minVersion <= maxVersion);
}
