/** ApiVersions: the supported API versions and the cluster's finalized feature level. */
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
    // The epoch must grow with every change. The only feature's level does, so it serves as one.
    finalizedFeaturesEpoch: hasLevel ? level : -1,
    finalizedFeatures: hasLevel
      ? [{ name: FEATURE, maxVersionLevel: level, minVersionLevel: FEATURE_LEVEL_MIN }]
      : [],
  });
};

/** Also used in the version 0 response to an unsupported ApiVersions version. */
export function advertisedVersions(): { apiKey: number; minVersion: number; maxVersion: number }[] {
  return advertisedApis().map(({ key, advertised }) => ({
    apiKey: key,
    minVersion: advertised.min,
    maxVersion: advertised.max,
  }));
}
