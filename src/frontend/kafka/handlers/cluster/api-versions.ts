/** ApiVersions: exactly what works here, and what the nodes of the cluster have agreed on. */
import { advertisedApis } from '../../../../protocol/kafka/api-keys.js';
import type { apiVersionsApi } from '../../../../protocol/kafka/messages/api-versions.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

/** The feature level, as Kafka's `kafka-features.sh` shows it. */
export const FEATURE = 'lograft.feature.level';
const FEATURE_LEVEL_MIN = 1;

/** Names and versions of clients may end up in metrics (KIP-511). */
const SOFTWARE = /^[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?$/;
const SOFTWARE_SINCE = 3;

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
    apiKeys: advertisedVersions(),
    supportedFeatures: [{ name: FEATURE, minVersion: FEATURE_LEVEL_MIN, maxVersion }],
    // Grows with every change of what is agreed on: that is the level alone.
    finalizedFeaturesEpoch: hasLevel ? level : -1,
    finalizedFeatures: hasLevel
      ? [{ name: FEATURE, maxVersionLevel: level, minVersionLevel: FEATURE_LEVEL_MIN }]
      : [],
  });
};

/** The list for the version-0 answer to a version we do not know, too. */
export function advertisedVersions(): { apiKey: number; minVersion: number; maxVersion: number }[] {
  return advertisedApis().map(({ key, advertised }) => ({
    apiKey: key,
    minVersion: advertised.min,
    maxVersion: advertised.max,
  }));
}
