/** The names with a meaning of their own: `$queue/NAME` and `$share/GROUP/PATTERN`. Pure. */
import { nameError, patternError } from '../../delivery/filter/topic-patterns.js';
import type { Destination } from '../../service/destinations/destination.js';
import { topicOf } from '../../service/destinations/topic-names.js';
import type { Message } from './codec/packets.js';
import { MqttError, protocolError } from './codec/reasons.js';

const QUEUE_PREFIX = '$queue/';
const SHARE_PREFIX = '$share/';
const SHARE = /^\$share\/([^/+#]+)\/(.*)$/s;

/** What a subscription consumes by leases, instead of through its session. */
export type SharedSource = { readonly destination: Destination; readonly shareName: string | null };

export function isQueue(topic: string): boolean {
  return topic.startsWith(QUEUE_PREFIX);
}

export function isShared(filter: string): boolean {
  return isQueue(filter) || filter.startsWith(SHARE_PREFIX);
}

/** Throws MqttError. */
export function queueOf(topic: string): Destination {
  const name = topic.slice(QUEUE_PREFIX.length);
  // JMS would take the last three for composites and wildcards.
  if (name !== '' && !/[+#,*>]/.test(name)) return { kind: 'queue', name };
  throw new MqttError('TOPIC_NAME_INVALID', 'a queue needs a name without any of + # , * >');
}

/** Takes a filter for which {@link isShared} holds. Throws MqttError. */
export function sharedSourceOf(filter: string): SharedSource {
  if (isQueue(filter)) return { destination: queueOf(filter), shareName: null };
  const [, shareName, pattern = ''] = SHARE.exec(filter) ?? [];
  const problem =
    shareName === undefined ? 'the form is $share/GROUP/PATTERN' : patternError(pattern);
  if (shareName === undefined || problem !== null || pattern.includes(',')) {
    throw new MqttError('TOPIC_FILTER_INVALID', problem ?? 'a shared pattern may not have a comma');
  }
  return { destination: topicOf(pattern), shareName };
}

/** Throws MqttError for names that the specification forbids [MQTT-3.3.2-2, -14]. */
export function checkNames(topic: string, { responseTopic }: Message['properties']): void {
  const problem = nameError(topic);
  if (problem !== null) throw new MqttError('TOPIC_NAME_INVALID', problem);
  const responseProblem = responseTopic && nameError(responseTopic.toString());
  if (responseProblem) throw protocolError(`invalid response topic: ${responseProblem}`);
}
