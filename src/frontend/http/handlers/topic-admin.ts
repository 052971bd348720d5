/** Describes, creates, alters and deletes topics for HTTP. Errors use Kafka's names. */
import { LograftError } from '../../../base/errors.js';
import { inSyncSeenByClients, leaderSeenByClients } from '../../../control/image/leader-table.js';
import type { TopicImage } from '../../../control/image/image.js';
import type {
  AlterConfigsOp,
  ControlError,
  CreatePartitionsOp,
} from '../../../control/operations.js';
import type { HttpContext } from './context.js';
import { refuseInternalTopic } from '../../../service/internal-topics.js';
import { Problem } from './problem.js';
import { topicNamed } from './topics.js';
import { mustBeAllowed } from './permissions.js';

export type PartitionDescription = {
  readonly partition: number;
  /** -1 if there is no leader. */
  readonly leader: number;
  readonly replicas: readonly {
    readonly broker: number;
    readonly leader: boolean;
    readonly in_sync: boolean;
  }[];
};

export type TopicDescription = {
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly partitions: readonly PartitionDescription[];
};

const ADMIN_MS = 30_000;

export function describeTopic(context: HttpContext, topic: TopicImage): TopicDescription {
  const { name, configs, partitions } = topic;
  return {
    name,
    configs: context.access.allows('DESCRIBE_CONFIGS', 'TOPIC', name) ? configs : {},
    partitions: partitions.map(({ partition }) => describePartition(context, topic, partition)),
  };
}

export function describePartition(
  context: HttpContext,
  topic: TopicImage,
  partition: number,
): PartitionDescription {
  const image = context.image();
  const table = context.leaders();
  const leader = leaderSeenByClients(image, table, topic.topicId, partition);
  const inSync = inSyncSeenByClients(image, table, topic.topicId, partition);
  const replicas = topic.partitions[partition]?.replicas ?? [];
  return {
    partition,
    leader,
    replicas: replicas.map(({ nodeId }) => ({
      broker: nodeId,
      leader: nodeId === leader,
      in_sync: inSync.includes(nodeId),
    })),
  };
}

/** Omitted counts use the broker defaults. */
export type NewTopic = {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly replicationFactor?: number | undefined;
  /** Keyed by Kafka's config names. */
  readonly configs?: Readonly<Record<string, string | number | boolean>>;
};

export async function createTopic(
  context: HttpContext,
  { name, partitions = -1, replicationFactor = -1, configs = {} }: NewTopic,
): Promise<TopicDescription> {
  const { access } = context;
  if (!access.allows('CREATE', 'CLUSTER')) mustBeAllowed(access, 'CREATE', 'TOPIC', name);
  const refusal = refuseInternalTopic(context.image(), name);
  throwIfError(refusal?.error ?? null, refusal?.message ?? null, name);
  const texts = Object.entries(configs).map(([config, value]) => [config, String(value)] as const);
  const newTopic = {
    name,
    partitions,
    replicationFactor,
    assignments: null,
    configs: Object.fromEntries(texts),
  };
  const { value } = await awaitController(
    context.control({ kind: 'createTopics', topics: [newTopic], isValidateOnly: false }, ADMIN_MS),
  );
  const [created] = value;
  throwIfError(created?.error ?? null, created?.message ?? null, name);
  return describeTopic(context, topicNamed(context, name));
}

export async function deleteTopic(context: HttpContext, name: string): Promise<void> {
  topicNamed(context, name);
  const { value } = await awaitController(
    context.control({ kind: 'deleteTopics', topics: [{ name }] }, ADMIN_MS),
  );
  throwIfError(value[0]?.error ?? null, value[0]?.message ?? null, name);
}

export async function alterTopic(
  context: HttpContext,
  name: string,
  operation: AlterConfigsOp | CreatePartitionsOp,
): Promise<void> {
  const { value } = await awaitController(
    context.control<(typeof operation)['kind']>(operation, ADMIN_MS),
  );
  throwIfError(value[0]?.error ?? null, value[0]?.message ?? null, name);
}

/** Maps a failed controller call to 503. The operation may still take effect. */
async function awaitController<T>(call: Promise<T>): Promise<T> {
  try {
    return await call;
  } catch (error) {
    if (!(error instanceof LograftError)) throw error;
    throw new Problem(503, 'TIMED_OUT', `the controller did not respond: ${error.message}`);
  }
}

export const CONTROL_STATUS: Readonly<Partial<Record<ControlError, number>>> = {
  DUPLICATE_RESOURCE: 409,
  TOPIC_AUTHORIZATION_FAILED: 403,
  TOPIC_ALREADY_EXISTS: 409,
  UNKNOWN_TOPIC_OR_PARTITION: 404,
  UNKNOWN_TOPIC_ID: 404,
};

function throwIfError(error: ControlError | null, message: string | null, name: string): void {
  if (error === null) return;
  const text = message ?? `topic ${JSON.stringify(name)} was refused`;
  throw new Problem(CONTROL_STATUS[error] ?? 400, error, text);
}
