/**
 * UpdateFeatures: lograft raises feature levels automatically, so only the current levels are
 * accepted. As in Kafka, one invalid update fails the whole request.
 */
import type { updateFeaturesApi } from '../../../../protocol/kafka/messages/update-features.js';
import { finalizedFeatures } from './api-versions.js';
import { CLUSTER_DENIED, kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';

export const updateFeatures: Handler<typeof updateFeaturesApi> = (
  context,
  { featureUpdates },
  _info,
  respond,
) => {
  if (!context.access.authorize('ALTER', 'CLUSTER')) {
    return respond(CLUSTER_DENIED);
  }
  const features = finalizedFeatures(context.image().featureLevel);
  const levels = new Map(features.map(({ name, maxVersionLevel }) => [name, maxVersionLevel]));
  const refused = featureUpdates.find(
    ({ feature, maxVersionLevel }) => maxVersionLevel !== levels.get(feature),
  );
  if (refused !== undefined) {
    const { feature } = refused;
    const level = levels.get(feature);
    const errorMessage =
      level !== undefined
        ? `${feature} is ${level}; it is raised automatically once all nodes are upgraded.`
        : `There is no feature ${feature}.`;
    return respond({ errorCode: kafkaCode('INVALID_UPDATE_VERSION'), errorMessage });
  }
  const done = { errorCode: kafkaCode('NONE'), errorMessage: null };
  respond({ ...done, results: featureUpdates.map(({ feature }) => ({ ...done, feature })) });
};
