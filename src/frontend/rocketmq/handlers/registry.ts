/** Maps request codes to their handlers, and errors to responses. */
import { LograftError } from '../../../base/errors.js';
import type { Call, Handler } from '../call.js';
import { REQUEST, RESPONSE, RemotingError } from '../codec/codes.js';
import type { Content } from '../codec/command.js';
import * as groupAdmin from './group-admin.js';
import * as membership from './membership.js';
import * as nameServer from './name-server.js';
import * as offsets from './offsets.js';
import { pull } from './pull.js';
import { queryByKey, viewById } from './query.js';
import { reply } from './reply.js';
import { sendBack } from './retry.js';
import { send } from './send.js';
import * as topicAdmin from './topic-admin.js';
import { endTransaction } from './transactions.js';

const HANDLERS: Readonly<Record<keyof typeof REQUEST, Handler>> = {
  ROUTE: nameServer.route,
  CLUSTER_INFO: nameServer.clusterInfo,
  RUNTIME_INFO: nameServer.runtimeInfo,
  ALL_TOPICS: nameServer.allTopics,
  CLUSTER_TOPICS: nameServer.allTopics,
  SYSTEM_TOPICS: nameServer.systemTopics,
  PUT_KV: nameServer.changeOrderedTopic,
  DELETE_KV: nameServer.changeOrderedTopic,
  GET_KV: nameServer.readConfig,
  SEND: send,
  SEND_V2: send,
  SEND_BATCH: send,
  SEND_BACK: sendBack,
  REPLY: reply,
  REPLY_V2: reply,
  END_TRANSACTION: endTransaction,
  PULL: pull,
  LITE_PULL: pull,
  HEARTBEAT: membership.heartbeat,
  UNREGISTER: membership.unregister,
  MEMBERS: membership.members,
  LOCK: membership.lock,
  UNLOCK: membership.unlock,
  CHECK_FILTER: membership.checkFilter,
  READ_OFFSET: offsets.readOffset,
  COMMIT_OFFSET: offsets.commitOffset,
  MIN_OFFSET: offsets.minOffset,
  MAX_OFFSET: offsets.maxOffset,
  OFFSET_BY_TIME: offsets.offsetByTime,
  EARLIEST_TIME: offsets.earliestTime,
  QUERY_BY_KEY: queryByKey,
  VIEW_BY_ID: viewById,
  UPDATE_TOPIC: topicAdmin.updateTopic,
  DELETE_TOPIC: topicAdmin.deleteTopic,
  DELETE_ROUTE: topicAdmin.deleteTopic,
  TOPIC_CONFIG: topicAdmin.topicConfig,
  ALL_TOPIC_CONFIGS: topicAdmin.allTopicConfigs,
  TOPIC_STATS: topicAdmin.topicStats,
  UPDATE_GROUP: groupAdmin.updateGroup,
  DELETE_GROUP: groupAdmin.deleteGroup,
  ALL_GROUP_CONFIGS: groupAdmin.allGroupConfigs,
  CONSUMER_CONNECTIONS: groupAdmin.consumerConnections,
  CONSUME_STATS: groupAdmin.consumeStats,
  GROUPS_OF_TOPIC: groupAdmin.groupsOfTopic,
  RESET_OFFSETS: groupAdmin.resetOffsets,
};

const BY_CODE: ReadonlyMap<number, Handler> = new Map(
  Object.entries(REQUEST).map(([name, code]) => [code, HANDLERS[name as keyof typeof REQUEST]]),
);

export function handle(call: Call): Content | Promise<Content> {
  const handler = BY_CODE.get(call.code);
  if (handler !== undefined) return handler(call);
  return { code: RESPONSE.NOT_SUPPORTED, remark: ` request type ${call.code} not supported` };
}

/** Null for an error that is a bug. */
export function failureOf(requestCode: number, error: unknown): Content | null {
  if (error instanceof RemotingError) return { code: error.code, remark: error.message };
  if (!(error instanceof LograftError)) return null;
  const remark = error.message;
  switch (error.code) {
    case 'NOT_AUTHORIZED':
      return { code: RESPONSE.NO_PERMISSION, remark };
    case 'NOT_FOUND':
      return { code: RESPONSE.TOPIC_NOT_EXIST, remark };
    case 'INVALID_REQUEST': {
      const isSend = BY_CODE.get(requestCode) === send;
      return { code: isSend ? RESPONSE.MESSAGE_ILLEGAL : RESPONSE.SYSTEM_ERROR, remark };
    }
    case 'CORRUPT':
      return { code: RESPONSE.SYSTEM_ERROR, remark };
    default:
      return { code: RESPONSE.SERVICE_NOT_AVAILABLE, remark };
  }
}
