/** Produce: appends each batch to its partition, and responds when all have completed. */
import { LEADER_NONE } from '../../../../base/units.js';
import type { Acks, PartitionError, ProduceOutcome } from '../../../../partition/access.js';
import { produceFailure } from '../../../../partition/access.js';
import type {
  ProduceRequest,
  ProduceResponse,
  produceApi,
} from '../../../../protocol/kafka/messages/produce.js';
import { clientWaitMs } from '../client-wait.js';
import { currentLeader, isLedElsewhere, nodeEndpoints } from '../current-leader.js';
import { codeOf, kafkaCode } from '../error-code.js';
import { whenNewLeadersKnown } from '../topic-waits.js';
import { unknownPartition } from '../topic-lookup.js';
import { type Handler, CloseConnection } from '../../handler.js';
import type { ShardService } from '../../../../service/service.js';
import { transactionalWriteDenial } from '../../../../service/access/partition-rules.js';

/** The versions of KIP-890's two parts. */
const ABORTABLE_SINCE = 11;
const IMPLICIT_ADD_SINCE = 12;

type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number];

export const produce: Handler<typeof produceApi> = (context, request, info, respond) => {
  const { transactionalId, acks, timeoutMs } = request;
  const head = { transactionalId, acks, timeoutMs, apiVersion: info.apiVersion };
  const responses = request.topicData.map(({ name, partitionData }) => ({
    name,
    partitionResponses: new Array<PartitionResponse>(partitionData.length),
  }));
  let waiting = 1;
  let error: string | null = null;
  const settle = (): void => {
    waiting--;
    if (waiting > 0) return;
    const throttleTimeMs = context.quota.throttleMs('produce');
    if (request.acks !== 0)
      respond(
        error === null
          ? { responses, throttleTimeMs }
          : { ...withEndpoints(context, responses), throttleTimeMs },
      );
    // With acks=0, only a closed connection makes the producer refresh its metadata.
    else
      respond(error === null ? null : new CloseConnection(`produce with acks=0 failed: ${error}`));
  };
  request.topicData.forEach((topic, t) => {
    topic.partitionData.forEach((data, p) => {
      waiting++;
      produceOne(context, head, topic.name, data, (outcome) => {
        const { partitionResponses } = responses[t] as (typeof responses)[number];
        partitionResponses[p] =
          outcome.error === null
            ? describe(data.index, outcome)
            : describeError(context, topic.name, data.index, outcome);
        error ??= outcome.error;
        settle();
      });
    });
  });
  settle();
};

type PartitionData = ProduceRequest['topicData'][number]['partitionData'][number];

/** Validates and appends the batch of one partition. */
export function produceOne(
  context: ShardService,
  request: Pick<ProduceRequest, 'transactionalId' | 'acks' | 'timeoutMs'> & { apiVersion: number },
  topicName: string,
  { index, records }: PartitionData,
  done: (outcome: ProduceOutcome) => void,
): void {
  const topic = context.image().topics.get(topicName);
  const { transactionalId, apiVersion } = request;
  const refuse = (error: PartitionError, message: string | null): void => {
    const denial = denialOf(context, topicName, transactionalId, records);
    done(denial === null ? produceFailure(error, message) : produceFailure(denial, null));
  };
  if (topic?.partitions[index] === undefined) return refuse(unknownPartition(context), null);
  if (request.acks < -1 || request.acks > 1) {
    return refuse('INVALID_ACKS', `acks is ${request.acks}, it must be -1, 0 or 1`);
  }
  if (topic.isInternal) return refuse('INTERNAL_TOPIC', `only brokers write to ${topicName}`);
  if (records === null) {
    return refuse('INVALID_RECORD', 'each partition needs exactly one record batch');
  }
  const timeoutMs = clientWaitMs(request.timeoutMs);
  const group = { topicId: topic.topicId, partition: index };
  const acks = request.acks as Acks;
  const isImplicitAdd = apiVersion >= IMPLICIT_ADD_SINCE;
  const options =
    transactionalId === null
      ? { acks, timeoutMs }
      : { acks, timeoutMs, transaction: { transactionalId, isImplicitAdd } };
  context.publish(group, records.bytes, records.start, records.length, options, (outcome) => {
    const isLost = isLedElsewhere(outcome.error);
    if (isLost) whenNewLeadersKnown(context, [{ ...group, leaderEpoch: -1 }], () => done(outcome));
    else if (outcome.error === 'TRANSACTION_ABORTABLE' && apiVersion < ABORTABLE_SINCE)
      done(produceFailure('INVALID_TXN_STATE', outcome.message));
    else done(outcome);
  });
}

/** The denial that `publish` would return. Any other error could reveal that the topic exists. */
function denialOf(
  { access }: ShardService,
  topicName: string,
  transactionalId: string | null,
  records: PartitionData['records'],
): PartitionError | null {
  const denial =
    records &&
    transactionalWriteDenial(access, records.bytes, records.start, records.length, transactionalId);
  if (denial !== null) return denial;
  return access.authorize('WRITE', 'TOPIC', topicName) ? null : 'TOPIC_AUTHORIZATION_FAILED';
}

/** The response to a single-batch request that has failed or is throttled. */
export function singleResponse(
  context: ShardService,
  name: string,
  index: number,
  outcome: ProduceOutcome,
): ProduceResponse {
  const partitionResponses = [describeError(context, name, index, outcome)];
  const throttleTimeMs = context.quota.throttleMs('produce');
  return { ...withEndpoints(context, [{ name, partitionResponses }]), throttleTimeMs };
}

/** Adds the endpoints of the hinted leaders to the response (KIP-951). */
function withEndpoints(
  context: ShardService,
  responses: ProduceResponse['responses'],
): ProduceResponse {
  const leaders = responses.flatMap(({ partitionResponses }) =>
    partitionResponses.map((partition) => partition.currentLeader?.leaderId ?? LEADER_NONE),
  );
  return { responses, nodeEndpoints: nodeEndpoints(context, leaders) };
}

function describeError(
  context: ShardService,
  topicName: string,
  index: number,
  outcome: ProduceOutcome,
): PartitionResponse {
  const topicId = context.image().topics.get(topicName)?.topicId;
  const leader = currentLeader(context, outcome.error, topicId, index);
  return { ...describe(index, outcome), currentLeader: leader };
}

function describe(index: number, outcome: ProduceOutcome): PartitionResponse {
  return {
    index,
    errorCode: outcome.error === null ? kafkaCode('NONE') : codeOf(outcome.error),
    baseOffset: outcome.baseOffset,
    logAppendTimeMs: outcome.logAppendTimeMs,
    logStartOffset: outcome.logStartOffset,
    errorMessage: outcome.message,
  };
}
