/** One traced message: when it was stored, and a timeline for each subscription. */
import type { ComponentChildren, JSX } from 'preact';
import { consumerText, eventNotes } from '../../base/trace-text.js';
import type { TracedMessage, TraceEvent, TraceEventKind } from '../../base/trace-types.js';
import { href } from '../router.js';
import { formatDuration } from '../ui/format.js';
import { Facts, Panel } from '../ui/page.js';
import { Badge, Name, Time, type Tone } from '../ui/text.js';
import { path, type Query } from '../url.js';

const TONES: Readonly<Record<TraceEventKind, Tone>> = {
  delivered: 'info',
  returned: 'neutral',
  released: 'warn',
  'timed-out': 'warn',
  disconnected: 'warn',
  acked: 'ok',
  rejected: 'bad',
  expired: 'bad',
  dropped: 'bad',
  'dead-lettered': 'bad',
  redriven: 'ok',
  rewound: 'neutral',
};

type Props = { readonly topic: string; readonly message: TracedMessage };

export function MessageTrace({ topic, message }: Props): JSX.Element {
  const { partition, offset, timestamp, dueAtMs, id, key, origin } = message;
  const actions = message.isInLog ? (
    <a href={href(path`/topics/${topic}/messages`, { partition, offset })}>Open message</a>
  ) : (
    <Badge>no longer in the log</Badge>
  );
  const keyText = key === null ? null : key + (message.isKeyTruncated ? '…' : '');
  const facts = {
    Id: id === null ? null : <Name value={id} />,
    [message.keyEncoding === 'base64' ? 'Key in base64' : 'Key']:
      keyText === null ? null : <Name value={keyText} />,
    Stored: timestamp === null ? null : <Time ms={timestamp} />,
    Due: dueAtMs === null ? null : <Time ms={dueAtMs} />,
    [origin?.isDeadLetter ? 'Dead letter of' : 'Redriven copy of']: origin && (
      <a href={href('/trace', { topic: origin.topic, ...originLookup(message) })}>
        <Name value={origin.topic} />, partition {origin.partition}, offset {origin.offset}
      </a>
    ),
  };
  return (
    <Panel title={`Partition ${partition}, offset ${offset}`} actions={actions}>
      <Facts of={facts} />
      {message.subscriptions.map(({ name, state, events }) => (
        <Reader
          key={name}
          kind="Subscription"
          name={name}
          to={href(path`/queues/${topic}`, { subscription: name })}
          badge={state !== null && <Badge>{state}</Badge>}
        >
          {events.length === 0 ? (
            <p class="muted">No recorded events.</p>
          ) : (
            <ol class="trace-events">
              {events.map((event, i) => (
                <EventRow key={i} event={event} message={message} />
              ))}
            </ol>
          )}
        </Reader>
      ))}
      {message.groups.map(({ groupId, committedOffset, isConsumed }) => (
        <Reader
          key={groupId}
          kind="Group"
          name={groupId}
          to={href(path`/groups/${groupId}`)}
          badge={
            <Badge tone={isConsumed ? 'ok' : 'warn'}>
              {isConsumed ? 'consumed' : 'not consumed'}
            </Badge>
          }
        >
          <p class="muted">Its committed offset is {committedOffset}.</p>
        </Reader>
      ))}
    </Panel>
  );
}

function Reader(props: {
  readonly kind: string;
  readonly name: string;
  readonly to: string;
  readonly badge: ComponentChildren;
  readonly children: ComponentChildren;
}) {
  return (
    <div class="trace-reader">
      <h3>
        {props.kind}{' '}
        <a href={props.to}>
          <Name value={props.name} />
        </a>{' '}
        {props.badge}
      </h3>
      {props.children}
    </div>
  );
}

function EventRow({
  event,
  message,
}: {
  readonly event: TraceEvent;
  readonly message: TracedMessage;
}) {
  const { kind, timestamp, consumer, targets = [] } = event;
  const notes = eventNotes(event, formatDuration);
  const ageMs = timestamp - (message.timestamp ?? Infinity);
  const lookup = copyLookup(message);
  return (
    <li class={TONES[kind]}>
      <span>
        <Badge tone={TONES[kind]}>{kind}</Badge>
      </span>
      <span class="muted">
        <Time ms={timestamp} /> {ageMs >= 0 && <span class="time">+{formatDuration(ageMs)}</span>}
      </span>
      <span class="trace-notes">
        {targets.map((topic) => (
          <a
            key={topic}
            href={
              lookup ? href('/trace', { topic, ...lookup }) : href(path`/topics/${topic}/messages`)
            }
          >
            to <Name value={topic} />
          </a>
        ))}
        {notes !== '' && <Name value={notes} />}
        {consumer && (
          <span class="muted">
            <Name value={consumerText(consumer)} />
          </span>
        )}
      </span>
    </li>
  );
}

/** A moved message keeps its id and key. */
function copyLookup({ id, key, keyEncoding, isKeyTruncated }: TracedMessage): Query | null {
  if (id !== null) return { id };
  if (!key || isKeyTruncated) return null;
  return { key, keyEncoding: keyEncoding === 'base64' ? keyEncoding : null };
}

/** The history files a message under its id, or else under its offset. */
function originLookup({ id, origin }: TracedMessage): Query {
  return id === null ? { partition: origin?.partition, offset: origin?.offset } : { id };
}
