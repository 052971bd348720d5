/** `lograft message trace`, which prints what happened to the messages with a key or an id. */
import { LograftError } from '../../base/errors.js';
import { printable } from '../../base/printable.js';
import { consumerText, eventNotes } from '../../base/trace-text.js';
import type { Trace, TracedMessage, TraceEvent } from '../../base/trace-types.js';
import { usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { groupText, timeText } from './browse.js';
import { pathOf, QueueApi, type QueueOptions } from './queue-api.js';

const KIND_WIDTH = 'dead-lettered'.length;

type TraceOptions = QueueOptions & {
  readonly number: number;
  readonly key?: string;
  readonly id?: string;
  readonly offset?: number;
  readonly partition?: number;
};

export async function trace(output: Output, options: TraceOptions, topic: string) {
  const { key, id, offset, partition, number: max } = options;
  const given = Object.entries({ key, id, offset }).filter(([, value]) => value !== undefined);
  if (given.length !== 1) throw usage('pass one of --key, --id and --offset');
  if (partition !== undefined && offset === undefined) throw usage('--partition needs --offset');
  const api = await QueueApi.open(options);
  const path = `${pathOf(topic)}/trace`;
  const found = await api.get<Trace>(path, { key, id, offset, partition, max });
  const enable = `tracing is off: lograft topic alter ${printable(topic)} -c trace.enable=true`;
  const partial = 'older messages or events may be left out: raise -n, or trace one --offset';
  if (found.messages.length === 0) {
    const text = `${topic} has no trace of a message with this ${given[0]?.[0]}`;
    const hint = found.isComplete
      ? 'history is kept for trace.retention.ms'
      : 'the search timed out';
    throw new LograftError('NOT_FOUND', text, found.isEnabled ? hint : enable);
  }
  const texts = found.messages.map((message) => messageLines(topic, message).map(printable));
  output.result(found, texts.map((lines) => lines.join('\n')).join('\n\n'));
  if (!found.isEnabled) output.note(enable);
  if (!found.isComplete) output.note(partial);
  return EXIT.done;
}

function messageLines(topic: string, message: TracedMessage): string[] {
  const { partition, offset, timestamp, dueAtMs, id, key, origin } = message;
  const encoding = message.keyEncoding === 'base64' ? ' (base64)' : '';
  const fields = [
    id !== null && `id: ${id}`,
    key !== null && `key${encoding}: ${key}${message.isKeyTruncated ? '…' : ''}`,
    timestamp !== null && `stored: ${timeText(timestamp)}`,
    dueAtMs !== null && `due: ${timeText(dueAtMs)}`,
    origin !== null &&
      `${origin.isDeadLetter ? 'dead letter of' : 'redriven, after failing as'}: ` +
        `${origin.topic}-${origin.partition} offset ${origin.offset}`,
    ...message.subscriptions.flatMap(({ name, state, events }) => [
      `subscription ${name}${state === null ? '' : `: ${state}`}`,
      ...events.map(eventLine),
    ]),
    ...message.groups.map((group) => `group ${group.groupId}: ${groupText(group)}`),
  ];
  return [
    `${topic}-${partition} offset ${offset}${message.isInLog ? '' : ', no longer in the log'}`,
    ...fields.filter((field) => field !== false).map((field) => `  ${field}`),
  ];
}

function eventLine(event: TraceEvent): string {
  const { timestamp, kind, consumer, targets } = event;
  const parts = [
    timeText(timestamp),
    kind.padEnd(KIND_WIDTH),
    targets?.length ? `to ${targets.join(', ')}` : '',
    eventNotes(event, (ms) => `${Number((ms / 1_000).toFixed(2))} s`),
    consumer ? `[${consumerText(consumer)}]` : '',
  ];
  return `  ${parts.filter((part) => part !== '').join('  ')}`.trimEnd();
}
