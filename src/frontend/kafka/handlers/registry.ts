/**
 * Maps API keys to handlers. A new API needs a schema in `protocol/kafka/messages/`, a line in
 * `api-keys.ts`, a handler, and an entry here.
 */
import { alterClientQuotasApi } from '../../../protocol/kafka/messages/alter-client-quotas.js';
import { alterConfigsApi } from '../../../protocol/kafka/messages/alter-configs.js';
import { alterCredentialsApi } from '../../../protocol/kafka/messages/alter-credentials.js';
import { alterReassignmentsApi } from '../../../protocol/kafka/messages/alter-reassignments.js';
import { alterReplicaDirsApi } from '../../../protocol/kafka/messages/alter-replica-dirs.js';
import { apiVersionsApi } from '../../../protocol/kafka/messages/api-versions.js';
import { consumerGroupDescribeApi } from '../../../protocol/kafka/messages/consumer-group-describe.js';
import { consumerGroupHeartbeatApi } from '../../../protocol/kafka/messages/consumer-group-heartbeat.js';
import { createAclsApi } from '../../../protocol/kafka/messages/create-acls.js';
import { createPartitionsApi } from '../../../protocol/kafka/messages/create-partitions.js';
import { createTopicsApi } from '../../../protocol/kafka/messages/create-topics.js';
import { deleteAclsApi } from '../../../protocol/kafka/messages/delete-acls.js';
import { deleteGroupsApi } from '../../../protocol/kafka/messages/delete-groups.js';
import { deleteRecordsApi } from '../../../protocol/kafka/messages/delete-records.js';
import { deleteTopicsApi } from '../../../protocol/kafka/messages/delete-topics.js';
import { describeAclsApi } from '../../../protocol/kafka/messages/describe-acls.js';
import { describeClientQuotasApi } from '../../../protocol/kafka/messages/describe-client-quotas.js';
import { describeClusterApi } from '../../../protocol/kafka/messages/describe-cluster.js';
import { describeConfigsApi } from '../../../protocol/kafka/messages/describe-configs.js';
import { describeGroupsApi } from '../../../protocol/kafka/messages/describe-groups.js';
import { describeLogDirsApi } from '../../../protocol/kafka/messages/describe-log-dirs.js';
import { describeProducersApi } from '../../../protocol/kafka/messages/describe-producers.js';
import { describeQuorumApi } from '../../../protocol/kafka/messages/describe-quorum.js';
import { describeCredentialsApi } from '../../../protocol/kafka/messages/describe-credentials.js';
import { describeTopicPartitionsApi } from '../../../protocol/kafka/messages/describe-topic-partitions.js';
import { electLeadersApi } from '../../../protocol/kafka/messages/elect-leaders.js';
import { fetchApi } from '../../../protocol/kafka/messages/fetch.js';
import { findCoordinatorApi } from '../../../protocol/kafka/messages/find-coordinator.js';
import { heartbeatApi } from '../../../protocol/kafka/messages/heartbeat.js';
import { incrementalAlterConfigsApi } from '../../../protocol/kafka/messages/incremental-alter-configs.js';
import { initProducerIdApi } from '../../../protocol/kafka/messages/init-producer-id.js';
import { joinGroupApi } from '../../../protocol/kafka/messages/join-group.js';
import { leaveGroupApi } from '../../../protocol/kafka/messages/leave-group.js';
import { listConfigResourcesApi } from '../../../protocol/kafka/messages/list-config-resources.js';
import { listGroupsApi } from '../../../protocol/kafka/messages/list-groups.js';
import { listOffsetsApi } from '../../../protocol/kafka/messages/list-offsets.js';
import { listReassignmentsApi } from '../../../protocol/kafka/messages/list-reassignments.js';
import { lograftAdminApi } from '../../../protocol/kafka/messages/lograft-admin.js';
import { lograftStatusApi } from '../../../protocol/kafka/messages/lograft-status.js';
import { metadataApi } from '../../../protocol/kafka/messages/metadata.js';
import { txnOffsetCommitApi } from '../../../protocol/kafka/messages/txn-offset-commit.js';
import { offsetCommitApi } from '../../../protocol/kafka/messages/offset-commit.js';
import { offsetDeleteApi } from '../../../protocol/kafka/messages/offset-delete.js';
import { offsetFetchApi } from '../../../protocol/kafka/messages/offset-fetch.js';
import { offsetForLeaderEpochApi } from '../../../protocol/kafka/messages/offset-for-leader-epoch.js';
import { produceApi } from '../../../protocol/kafka/messages/produce.js';
import { saslAuthenticateApi } from '../../../protocol/kafka/messages/sasl-authenticate.js';
import { saslHandshakeApi } from '../../../protocol/kafka/messages/sasl-handshake.js';
import { syncGroupApi } from '../../../protocol/kafka/messages/sync-group.js';
import { unregisterBrokerApi } from '../../../protocol/kafka/messages/unregister-broker.js';
import { updateFeaturesApi } from '../../../protocol/kafka/messages/update-features.js';
import { addOffsetsToTxnApi } from '../../../protocol/kafka/messages/add-offsets-to-txn.js';
import { addPartitionsToTxnApi } from '../../../protocol/kafka/messages/add-partitions-to-txn.js';
import { describeTransactionsApi } from '../../../protocol/kafka/messages/describe-transactions.js';
import { endTxnApi } from '../../../protocol/kafka/messages/end-txn.js';
import { listTransactionsApi } from '../../../protocol/kafka/messages/list-transactions.js';
import { writeTxnMarkersApi } from '../../../protocol/kafka/messages/write-txn-markers.js';
import { alterShareGroupOffsetsApi } from '../../../protocol/kafka/messages/alter-share-offsets.js';
import { deleteShareGroupOffsetsApi } from '../../../protocol/kafka/messages/delete-share-offsets.js';
import { describeShareGroupOffsetsApi } from '../../../protocol/kafka/messages/describe-share-offsets.js';
import { shareAcknowledgeApi } from '../../../protocol/kafka/messages/share-acknowledge.js';
import { shareFetchApi } from '../../../protocol/kafka/messages/share-fetch.js';
import { shareGroupDescribeApi } from '../../../protocol/kafka/messages/share-group-describe.js';
import { shareGroupHeartbeatApi } from '../../../protocol/kafka/messages/share-group-heartbeat.js';
import type { Api } from '../../../protocol/kafka/schema.js';
import { alterClientQuotas } from './security/alter-client-quotas.js';
import { alterConfigs } from './configs/alter-configs.js';
import { alterCredentials } from './security/alter-credentials.js';
import { alterReassignments } from './cluster/alter-reassignments.js';
import { alterReplicaDirs } from './cluster/alter-replica-dirs.js';
import { apiVersions } from './cluster/api-versions.js';
import { consumerGroupDescribe, shareGroupDescribe } from './groups/consumer-group-describe.js';
import { consumerGroupHeartbeat, shareGroupHeartbeat } from './groups/consumer-group-heartbeat.js';
import { createPartitions } from './topics/create-partitions.js';
import { createTopics } from './topics/create-topics.js';
import { deleteGroups } from './groups/delete-groups.js';
import { deleteRecords } from './data/delete-records.js';
import { deleteTopics } from './topics/delete-topics.js';
import { awaitAcls } from './security/await-acls.js';
import { createAcls } from './security/create-acls.js';
import { deleteAcls } from './security/delete-acls.js';
import { describeAcls } from './security/describe-acls.js';
import { describeClientQuotas } from './security/describe-client-quotas.js';
import { describeCluster } from './cluster/describe-cluster.js';
import { describeConfigs } from './configs/describe-configs.js';
import { describeGroups } from './groups/describe-groups.js';
import { describeLogDirs } from './cluster/describe-log-dirs.js';
import { describeProducers } from './data/describe-producers.js';
import { describeQuorum } from './cluster/describe-quorum.js';
import { describeCredentials } from './security/describe-credentials.js';
import { describeTopicPartitions } from './topics/describe-topic-partitions.js';
import { electLeaders } from './cluster/elect-leaders.js';
import { fetch } from './data/fetch.js';
import { findCoordinator } from './groups/find-coordinator.js';
import { heartbeat } from './groups/heartbeat.js';
import { incrementalAlterConfigs } from './configs/incremental-alter-configs.js';
import { initProducerId } from './data/init-producer-id.js';
import { joinGroup } from './groups/join-group.js';
import { leaveGroup } from './groups/leave-group.js';
import { listConfigResources } from './configs/list-config-resources.js';
import { listGroups } from './groups/list-groups.js';
import { listOffsets } from './data/list-offsets.js';
import { listReassignments } from './cluster/list-reassignments.js';
import { lograftAdmin, lograftStatus } from './cluster/lograft-status.js';
import { metadata } from './topics/metadata.js';
import { txnOffsetCommit } from './groups/txn-offset-commit.js';
import { offsetCommit } from './groups/offset-commit.js';
import { offsetDelete } from './groups/offset-delete.js';
import { offsetFetch } from './groups/offset-fetch.js';
import { offsetForLeaderEpoch } from './data/offset-for-leader-epoch.js';
import { produce } from './data/produce.js';
import { saslAuthenticate, saslHandshake } from './security/sasl-disabled.js';
import { syncGroup } from './groups/sync-group.js';
import { unregisterBroker } from './cluster/unregister-broker.js';
import { updateFeatures } from './cluster/update-features.js';
import { addOffsetsToTxn } from './transactions/add-offsets-to-txn.js';
import { addPartitionsToTxn } from './transactions/add-partitions-to-txn.js';
import { describeTransactions } from './transactions/describe-transactions.js';
import { endTxn } from './transactions/end-txn.js';
import { listTransactions } from './transactions/list-transactions.js';
import { writeTxnMarkers } from './transactions/write-txn-markers.js';
import { alterShareOffsets } from './share/alter-share-offsets.js';
import { deleteShareOffsets } from './share/delete-share-offsets.js';
import { describeShareOffsets } from './share/describe-share-offsets.js';
import { shareAcknowledge } from './share/share-acknowledge.js';
import { shareFetch } from './share/share-fetch.js';
import type { Handler } from '../handler.js';

/** A handler with its message types erased. */
export type AnyHandler = Handler<Api>;

export const HANDLERS: ReadonlyMap<number, AnyHandler> = new Map([
  entry(alterClientQuotasApi, alterClientQuotas),
  entry(alterConfigsApi, alterConfigs),
  entry(alterCredentialsApi, alterCredentials),
  entry(alterReassignmentsApi, alterReassignments),
  entry(alterReplicaDirsApi, alterReplicaDirs),
  entry(apiVersionsApi, apiVersions),
  entry(consumerGroupDescribeApi, consumerGroupDescribe),
  entry(consumerGroupHeartbeatApi, consumerGroupHeartbeat),
  entry(createAclsApi, createAcls),
  entry(createPartitionsApi, createPartitions),
  entry(createTopicsApi, createTopics),
  entry(deleteAclsApi, deleteAcls),
  entry(deleteGroupsApi, deleteGroups),
  entry(deleteRecordsApi, deleteRecords),
  entry(deleteTopicsApi, deleteTopics),
  entry(describeAclsApi, describeAcls),
  entry(describeClientQuotasApi, describeClientQuotas),
  entry(describeClusterApi, describeCluster),
  entry(describeConfigsApi, describeConfigs),
  entry(describeGroupsApi, describeGroups),
  entry(describeLogDirsApi, describeLogDirs),
  entry(describeProducersApi, describeProducers),
  entry(describeQuorumApi, describeQuorum),
  entry(describeCredentialsApi, describeCredentials),
  entry(describeTopicPartitionsApi, describeTopicPartitions),
  entry(electLeadersApi, electLeaders),
  entry(fetchApi, fetch),
  entry(findCoordinatorApi, findCoordinator),
  entry(heartbeatApi, heartbeat),
  entry(incrementalAlterConfigsApi, incrementalAlterConfigs),
  entry(initProducerIdApi, initProducerId),
  entry(joinGroupApi, joinGroup),
  entry(leaveGroupApi, leaveGroup),
  entry(listConfigResourcesApi, listConfigResources),
  entry(listGroupsApi, listGroups),
  entry(listOffsetsApi, listOffsets),
  entry(listReassignmentsApi, listReassignments),
  entry(lograftAdminApi, lograftAdmin),
  entry(lograftStatusApi, lograftStatus),
  entry(metadataApi, metadata),
  entry(offsetCommitApi, offsetCommit),
  entry(txnOffsetCommitApi, txnOffsetCommit),
  entry(offsetDeleteApi, offsetDelete),
  entry(offsetFetchApi, offsetFetch),
  entry(offsetForLeaderEpochApi, offsetForLeaderEpoch),
  entry(produceApi, produce),
  entry(saslAuthenticateApi, saslAuthenticate),
  entry(saslHandshakeApi, saslHandshake),
  entry(syncGroupApi, syncGroup),
  entry(unregisterBrokerApi, unregisterBroker),
  entry(updateFeaturesApi, updateFeatures),
  entry(addOffsetsToTxnApi, addOffsetsToTxn),
  entry(addPartitionsToTxnApi, addPartitionsToTxn),
  entry(describeTransactionsApi, describeTransactions),
  entry(endTxnApi, endTxn),
  entry(listTransactionsApi, listTransactions),
  entry(writeTxnMarkersApi, writeTxnMarkers),
  entry(alterShareGroupOffsetsApi, alterShareOffsets),
  entry(deleteShareGroupOffsetsApi, deleteShareOffsets),
  entry(describeShareGroupOffsetsApi, describeShareOffsets),
  entry(shareAcknowledgeApi, shareAcknowledge),
  entry(shareFetchApi, shareFetch),
  entry(shareGroupDescribeApi, shareGroupDescribe),
  entry(shareGroupHeartbeatApi, shareGroupHeartbeat),
]);

/** Checks at compile time that the handler matches the API, then erases their types. */
function entry<A extends Api>(api: A, handler: Handler<A>): [number, AnyHandler] {
  return [api.key, awaitAcls(api, handler) as unknown as AnyHandler];
}
