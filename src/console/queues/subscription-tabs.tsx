/** The tabs of a subscription: its messages by state, its dead letters and its consumers. */
import type { JSX } from 'preact';
import type { SubscriptionConsumers } from '../../service/queues/queue-views.js';
import { useResource } from '../api/use-resource.js';
import { MembersTable } from '../groups/members-table.js';
import { href, useQuery } from '../router.js';
import { formatCount, plural } from '../ui/format.js';
import { Tabs } from '../ui/page.js';
import { Empty, Loaded } from '../ui/states.js';
import { Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { Redrive } from './message-actions.js';
import { MessageTable, type State } from './message-table.js';
import {
  queueHref,
  routeOf,
  type Subscription,
  type SubscriptionList,
  type SubscriptionRef,
} from './queue-api.js';

const POLL_MS = 3_000;
const STATES = [
  ['available', 'available', 'Available'],
  ['leased', 'leased', 'In flight'],
  ['scheduled', 'scheduled', 'Delayed'],
  ['retrying', 'retrying', 'Retrying'],
  ['dead-lettering', 'deadLettering', 'Moving to dead letters'],
] as const satisfies readonly [State, keyof Subscription, string][];

type RefProps = { readonly of: SubscriptionRef };

export function SubscriptionTabs(props: RefProps & { readonly subscription: Subscription }) {
  const { of, subscription } = props;
  const [tab] = useQuery('tab', 'available');
  const counted = STATES.filter(
    ([state, field]) => state !== 'dead-lettering' || subscription[field] > 0 || tab === state,
  ).map(([state, field, label]) => [state, `${label} (${formatCount(subscription[field])})`]);
  const tabs = { ...Object.fromEntries(counted), dead: 'Dead letters', consumers: 'Consumers' };
  const [state, field] = STATES.find(([each]) => each === tab) ?? STATES[0];
  return (
    <>
      <Tabs name="tab" current={tab} tabs={tabs} />
      {tab === 'dead' ? (
        <DeadLetters topic={subscription.configs['dead.letter.topic'] ?? ''} />
      ) : tab === 'consumers' ? (
        <Consumers of={of} />
      ) : (
        <MessageTable
          of={of}
          state={state}
          count={subscription[field]}
          version={JSON.stringify(subscription.totals)}
          empty="No messages in this state"
        />
      )}
    </>
  );
}

function DeadLetters({ topic }: { readonly topic: string }): JSX.Element {
  const url = withQuery('/subscriptions', { topic, search: topic });
  const list = useResource<SubscriptionList>(topic === '' ? null : url, POLL_MS);
  if (topic === '') {
    return (
      <Empty title="No dead-letter topic">
        Set <code>dead.letter.topic</code> in the settings to keep the messages that fail.
      </Empty>
    );
  }
  const of = { topic, name: topic };
  return (
    <Loaded resource={list}>
      {({ items }) => {
        const queue = items.find(({ name }) => name === topic);
        if (queue === undefined) {
          return (
            <Empty title="The dead-letter topic has no default subscription that you can see">
              <a href={href(path`/topics/${topic}/messages`)}>Browse its records</a>
            </Empty>
          );
        }
        const count = queue.depth?.available ?? 0;
        return (
          <>
            <div class="heading">
              <p>
                <a href={queueHref(topic)}>
                  <Name value={topic} />
                </a>{' '}
                holds {plural(count, 'dead letter')} from all its sources.
              </p>
              <Redrive of={of} count={count} />
            </div>
            <MessageTable of={of} state="available" count={count} empty="No dead letters" />
          </>
        );
      }}
    </Loaded>
  );
}

function Consumers({ of }: RefProps): JSX.Element {
  const consumers = useResource<SubscriptionConsumers>(routeOf(of, 'consumers'), POLL_MS);
  return (
    <Loaded resource={consumers}>
      {({ nodes, shareMembers }) => (
        <>
          {nodes.length + shareMembers.length === 0 && <Empty title="No connected consumers" />}
          {nodes.map(({ nodeId, count }) => (
            <p key={nodeId}>
              Node {nodeId} serves{' '}
              <a href={href('/connections')}>{plural(count, 'push consumer')}</a>.
            </p>
          ))}
          {shareMembers.length > 0 && (
            <>
              <h3>
                <a href={href(path`/groups/${of.name}`)}>Share group</a>
              </h3>
              <MembersTable members={shareMembers} />
            </>
          )}
          <p class="muted">HTTP consumers keep no session, so they are not listed.</p>
        </>
      )}
    </Loaded>
  );
}
