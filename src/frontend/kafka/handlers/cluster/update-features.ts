/**
 * UpdateFeatures: lograft has one feature and raises its level automatically, so only the current
 * level is accepted. As in Kafka, one invalid update fails the whole request.
 */
import type { updateFeaturesApi } from '../../../../protocol/kafka/messages/update-features.js';
import { FEATURE } from './api-versions.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const updateFeatures: Handler<typeof updateFeaturesApi> = (
  context,
  { featureUpdates },
  _info,
  respond,
) => {
  const { featureLevel } = context.image();
  const refused = featureUpdates.find(
    ({ feature, maxVersionLevel }) => feature !== FEATURE || maxVersionLevel !== featureLevel,
  );
  if (refused !== undefined) {
    const errorMessage =
      refused.feature === FEATURE
        ? `${FEATURE} is ${featureLevel}; it is raised automatically once all nodes are upgraded.`
        : `There is no feature ${refused.feature}.`;
    return respond({ errorCode: kafkaCode('INVALID_UPDATE_VERSION'), errorMessage });
  }
  const done = { errorCode: kafkaCode('NONE'), errorMessage: null };
  respond({ ...done, results: featureUpdates.map(({ feature }) => ({ ...done, feature })) });
};
