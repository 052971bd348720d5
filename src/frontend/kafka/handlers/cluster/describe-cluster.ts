/** DescribeCluster: the brokers and the controller. */
import { liveBrokers } from '../../../../control/image/image.js';
import type { describeClusterApi } from '../../../../protocol/kafka/messages/describe-cluster.js';
import { clusterOperations } from '../security/authorized-operations.js';
import { kafkaCode } from '../error-code.js';
import type { Handler } from '../../handler.js';
import { onListener } from '../../../../control/image/endpoints.js';

export const describeCluster: Handler<typeof describeClusterApi> = (
  context,
  request,
  _info,
  respond,
) => {
  const image = context.image();
  const brokers = request.includeFencedBrokers
    ? [...image.brokers.values()].sort((a, b) => a.nodeId - b.nodeId)
    : liveBrokers(image);
  respond({
    errorCode: kafkaCode('NONE'),
    errorMessage: null,
    clusterId: image.clusterId ?? '',
    controllerId: context.controllerId(),
    brokers: onListener(brokers, context.session.listener.name).map(
      ({ nodeId, kafka, rack, isFenced }) => {
        return { brokerId: nodeId, ...kafka, rack, isFenced };
      },
    ),
    clusterAuthorizedOperations: clusterOperations(
      context,
      request.includeClusterAuthorizedOperations,
    ),
  });
};
