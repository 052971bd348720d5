/**
 * The registry of Kafka API schemas by key, and the list that ApiVersions advertises. Every
 * advertised API has a handler. Schemas without one are only used for decoding.
 */
import { addOffsetsToTxnApi } from './messages/add-offsets-to-txn.js';
import { addPartitionsToTxnApi } from './messages/add-partitions-to-txn.js';
import { alterClientQuotasApi } from './messages/alter-client-quotas.js';
import { alterConfigsApi } from './messages/alter-configs.js';
import { alterCredentialsApi } from './messages/alter-credentials.js';
import { alterReassignmentsApi } from './messages/alter-reassignments.js';
import { alterReplicaDirsApi } from './messages/alter-replica-dirs.js';
import { apiVersionsApi } from './messages/api-versions.js';
import { consumerGroupDescribeApi } from './messages/consumer-group-describe.js';
import { consumerGroupHeartbeatApi } from './messages/consumer-group-heartbeat.js';
import { createAclsApi } from './messages/create-acls.js';
import { createPartitionsApi } from './messages/create-partitions.js';
import { createTopicsApi } from './messages/create-topics.js';
import { deleteAclsApi } from './messages/delete-acls.js';
import { deleteGroupsApi } from './messages/delete-groups.js';
import { deleteRecordsApi } from './messages/delete-records.js';
import { deleteTopicsApi } from './messages/delete-topics.js';
import { describeAclsApi } from './messages/describe-acls.js';
import { describeClientQuotasApi } from './messages/describe-client-quotas.js';
import { describeClusterApi } from './messages/describe-cluster.js';
import { describeConfigsApi } from './messages/describe-configs.js';
import { describeCredentialsApi } from './messages/describe-credentials.js';
import { describeGroupsApi } from './messages/describe-groups.js';
import { describeLogDirsApi } from './messages/describe-log-dirs.js';
import { describeProducersApi } from './messages/describe-producers.js';
import { describeQuorumApi } from './messages/describe-quorum.js';
import { describeTopicPartitionsApi } from './messages/describe-topic-partitions.js';
import { describeTransactionsApi } from './messages/describe-transactions.js';
import { electLeadersApi } from './messages/elect-leaders.js';
import { endTxnApi } from './messages/end-txn.js';
import { fetchApi } from './messages/fetch.js';
import { findCoordinatorApi } from './messages/find-coordinator.js';
import { heartbeatApi } from './messages/heartbeat.js';
import { incrementalAlterConfigsApi } from './messages/incremental-alter-configs.js';
import { initProducerIdApi } from './messages/init-producer-id.js';
import { joinGroupApi } from './messages/join-group.js';
import { leaveGroupApi } from './messages/leave-group.js';
import { listConfigResourcesApi } from './messages/list-config-resources.js';
import { listGroupsApi } from './messages/list-groups.js';
import { listOffsetsApi } from './messages/list-offsets.js';
import { listReassignmentsApi } from './messages/list-reassignments.js';
import { listTransactionsApi } from './messages/list-transactions.js';
import { lograftAdminApi } from './messages/lograft-admin.js';
import { lograftStatusApi } from './messages/lograft-status.js';
import { metadataApi } from './messages/metadata.js';
import { offsetCommitApi } from './messages/offset-commit.js';
import { offsetDeleteApi } from './messages/offset-delete.js';
import { offsetFetchApi } from './messages/offset-fetch.js';
import { offsetForLeaderEpochApi } from './messages/offset-for-leader-epoch.js';
import { produceApi } from './messages/produce.js';
import { saslAuthenticateApi } from './messages/sasl-authenticate.js';
import { saslHandshakeApi } from './messages/sasl-handshake.js';
import { alterShareGroupOffsetsApi } from './messages/alter-share-offsets.js';
import { deleteShareGroupOffsetsApi } from './messages/delete-share-offsets.js';
import { describeShareGroupOffsetsApi } from './messages/describe-share-offsets.js';
import { shareAcknowledgeApi } from './messages/share-acknowledge.js';
import { shareFetchApi } from './messages/share-fetch.js';
import { shareGroupDescribeApi } from './messages/share-group-describe.js';
import { shareGroupHeartbeatApi } from './messages/share-group-heartbeat.js';
import { syncGroupApi } from './messages/sync-group.js';
import { txnOffsetCommitApi } from './messages/txn-offset-commit.js';
import { unregisterBrokerApi } from './messages/unregister-broker.js';
import { updateFeaturesApi } from './messages/update-features.js';
import { writeTxnMarkersApi } from './messages/write-txn-markers.js';
import type { Api } from './schema.js';

const ALL: readonly Api[] = [
  addOffsetsToTxnApi,
  addPartitionsToTxnApi,
  alterClientQuotasApi,
  alterConfigsApi,
  alterCredentialsApi,
  alterReassignmentsApi,
  alterReplicaDirsApi,
  apiVersionsApi,
  consumerGroupDescribeApi,
  consumerGroupHeartbeatApi,
  createAclsApi,
  createPartitionsApi,
  createTopicsApi,
  deleteAclsApi,
  deleteGroupsApi,
  deleteRecordsApi,
  deleteTopicsApi,
  describeAclsApi,
  describeClientQuotasApi,
  describeClusterApi,
  describeConfigsApi,
  describeCredentialsApi,
  describeGroupsApi,
  describeLogDirsApi,
  describeProducersApi,
  describeQuorumApi,
  describeTopicPartitionsApi,
  describeTransactionsApi,
  electLeadersApi,
  endTxnApi,
  fetchApi,
  findCoordinatorApi,
  heartbeatApi,
  incrementalAlterConfigsApi,
  initProducerIdApi,
  joinGroupApi,
  leaveGroupApi,
  listConfigResourcesApi,
  listGroupsApi,
  listOffsetsApi,
  listReassignmentsApi,
  listTransactionsApi,
  lograftAdminApi,
  lograftStatusApi,
  metadataApi,
  offsetCommitApi,
  offsetDeleteApi,
  offsetFetchApi,
  offsetForLeaderEpochApi,
  produceApi,
  saslAuthenticateApi,
  saslHandshakeApi,
  alterShareGroupOffsetsApi,
  deleteShareGroupOffsetsApi,
  describeShareGroupOffsetsApi,
  shareAcknowledgeApi,
  shareFetchApi,
  shareGroupDescribeApi,
  shareGroupHeartbeatApi,
  syncGroupApi,
  txnOffsetCommitApi,
  unregisterBrokerApi,
  updateFeaturesApi,
  writeTxnMarkersApi,
];

export const API_BY_KEY: ReadonlyMap<number, Api> = new Map(ALL.map((api) => [api.key, api]));

const INDEXES: ReadonlyMap<Api, number> = new Map(ALL.map((api, i) => [api, i]));

/** All APIs by name, in the order of {@link apiIndex}. */
export const API_NAMES: readonly string[] = ALL.map(({ name }) => name);

/** A dense index, for arrays with one entry per API. */
export function apiIndex(api: Api): number {
  return INDEXES.get(api) as number;
}

const ADVERTISED = ALL.filter((api) => !api.isPrivate).sort((a, b) => a.key - b.key);

/** The APIs that ApiVersions lists, sorted by key. */
export function advertisedApis(): readonly Api[] {
  return ADVERTISED;
}
