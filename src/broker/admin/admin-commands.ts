/**
 * Node-level admin commands, which the CLI sends as JSON. Runs on the main thread.
 *
 *     {"op":"transfer-leader","topic":…,"partition":…,"to":…}
 *     {"op":"log-level","level":…}            without a level, returns the current one
 *     {"op":"replace-node","node":…,"directory":…}
 *     {"op":"give-up","nodes":[…]}            forced recovery without these nodes
 *     {"op":"set-secret-key","user":…,"key":…}   null deletes it; returns an Outcome
 */
import type { TimerClock } from '../../base/clock.js';
import { LograftError } from '../../base/errors.js';
import { isLogLevel, LOG_LEVELS, type LogLevel } from '../../base/log-levels.js';
import type { DirectoryId, NodeId } from '../../base/units.js';
import { isUuidText } from '../../base/uuid.js';
import type { ControlPlane } from '../../control/control-plane.js';
import type { ControlResults } from '../../control/operations.js';
import type { ThreadLogger } from '../../observability/logger.js';
import { requestFromController } from '../metadata/controller-requests.js';
import type { ShardNotices } from '../runtime/thread-messages.js';

/** How long a command waits for the controller. */
const ADMIN_WAIT_MS = 10_000;
/** Longer than a broker session. */
const OLD_PROCESS_MS_MAX = 20_000;
const RETRY_DELAY_MS = 250;

type Command = Readonly<Record<string, unknown>>;

/** The parts of a node that commands act on. */
export type AdminTarget = {
  readonly nodeId: NodeId;
  readonly clock: TimerClock;
  readonly logger: ThreadLogger;
  /** Null while the node starts. */
  readonly control: ControlPlane | null;
  readonly notifyShards: <N extends keyof ShardNotices>(name: N, notice: ShardNotices[N]) => void;
  /** Removes permanently lost nodes from the metadata group. */
  readonly forceRemoveNodes: (nodeIds: readonly NodeId[]) => void;
};

/** @throws LograftError INVALID_REQUEST, or TIMED_OUT if no controller responds in time */
export async function runAdminCommand(node: AdminTarget, text: string): Promise<string> {
  const command = parseObject(text);
  switch (command['op']) {
    case 'transfer-leader':
      // Shards that do not own the partition ignore it.
      node.notifyShards('transfer', parseTransfer(node.control, command));
      return '{}';
    case 'log-level':
      return setLevel(node, parseLevel(command['level']));
    case 'replace-node':
      return replaceNode(node, parseReplacement(command));
    case 'give-up':
      return forceRemoveNodes(node, parseNodes(command['nodes']));
    case 'set-secret-key':
      return setSecretKey(node, command);
    default:
      throw new LograftError('INVALID_REQUEST', `unknown admin command ${String(command['op'])}`);
  }
}

function setLevel({ logger, notifyShards }: AdminTarget, level: LogLevel | null): string {
  if (level !== null) {
    logger.info({ before: logger.level, level }, 'log level');
    logger.level = level;
    notifyShards('log-level', level);
  }
  return JSON.stringify({ level: logger.level });
}

/** A node never declares itself lost. */
function forceRemoveNodes(node: AdminTarget, nodeIds: readonly NodeId[]): string {
  const lost = nodeIds.filter((nodeId) => nodeId !== node.nodeId);
  node.logger.warn({ lost }, 'forced recovery: removing lost nodes');
  node.forceRemoveNodes(lost);
  node.notifyShards('give-up', lost);
  return '{}';
}

/** Kafka's API for users carries only SCRAM credentials. */
async function setSecretKey(
  { control, clock }: AdminTarget,
  { user: name, key: secretKey }: Command,
): Promise<string> {
  if (typeof name !== 'string' || (secretKey !== null && typeof secretKey !== 'string')) {
    throw new LograftError('INVALID_REQUEST', 'set-secret-key needs a user, and a key or null');
  }
  const operation = { kind: 'alterUsers', changes: [{ name, secretKey }] } as const;
  const call = { operation, timeoutMs: ADMIN_WAIT_MS };
  const { value } = await requestFromController(control, clock, call);
  return JSON.stringify((value as ControlResults['alterUsers'])[0]);
}

type Replacement = { readonly nodeId: NodeId; readonly directoryId: DirectoryId };

/** Retries until the session of the process with the old disk has expired. */
async function replaceNode(
  { control, clock }: AdminTarget,
  { nodeId, directoryId }: Replacement,
): Promise<string> {
  const operation = { kind: 'replaceNode', nodeId, directoryId } as const;
  const deadlineMs = clock.monotonicMs() + OLD_PROCESS_MS_MAX;
  for (;;) {
    const { value } = await requestFromController(control, clock, {
      operation,
      timeoutMs: ADMIN_WAIT_MS,
    });
    const { error, message, partitions } = value as ControlResults['replaceNode'];
    if (error === null) return JSON.stringify({ partitions });
    const isWaiting = error === 'DUPLICATE_BROKER_REGISTRATION' && clock.monotonicMs() < deadlineMs;
    if (!isWaiting) throw new LograftError('INVALID_REQUEST', message ?? error);
    await new Promise<void>((resolve) => clock.after(RETRY_DELAY_MS, resolve));
  }
}

function parseReplacement({ node: nodeId, directory: directoryId }: Command): Replacement {
  if (isNode(nodeId) && isUuidText(directoryId)) return { nodeId, directoryId };
  throw new LograftError('INVALID_REQUEST', 'replace-node needs a node and its new directory id');
}

function parseNodes(nodes: unknown): readonly NodeId[] {
  if (Array.isArray(nodes) && nodes.length > 0 && nodes.every(isNode)) return nodes;
  throw new LograftError('INVALID_REQUEST', 'give-up needs the ids of nodes');
}

function isNode(id: unknown): id is NodeId {
  return Number.isSafeInteger(id);
}

function parseLevel(level: unknown): LogLevel | null {
  if (level === undefined) return null;
  if (isLogLevel(level)) return level;
  const known = LOG_LEVELS.join(', ');
  throw new LograftError('INVALID_REQUEST', `log level ${JSON.stringify(level)}: use ${known}`);
}

function parseTransfer(
  control: ControlPlane | null,
  { topic: name, partition, to }: Command,
): ShardNotices['transfer'] {
  const topic = typeof name === 'string' ? control?.image.topics.get(name) : undefined;
  if (topic === undefined) {
    throw new LograftError('INVALID_REQUEST', `unknown topic ${JSON.stringify(name)}`);
  }
  if (!Number.isInteger(partition) || !Number.isInteger(to)) {
    throw new LograftError('INVALID_REQUEST', 'transfer-leader needs a partition and a node');
  }
  return { topicId: topic.topicId, partition: partition as number, to: to as number };
}

function parseObject(text: string): Command {
  try {
    const value: unknown = JSON.parse(text);
    if (typeof value === 'object' && value !== null) return value as Command;
  } catch {
    // Reported below, like JSON that is not an object.
  }
  throw new LograftError('INVALID_REQUEST', `an admin command must be a JSON object, not ${text}`);
}
