/** One subscription: its warnings, its messages, and the operations on it. */
import type { JSX } from 'preact';
import { printable } from '../../base/printable.js';
import { api } from '../api/client.js';
import { reloadAll, useResource } from '../api/use-resource.js';
import { SeekButton } from '../groups/seek-dialog.js';
import { updateQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { useAction } from '../ui/form.js';
import { plural } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Empty, ErrorNote, Loaded, Note } from '../ui/states.js';
import { Name } from '../ui/text.js';
import { withQuery } from '../url.js';
import { Redrive } from './message-actions.js';
import {
  routeOf,
  type Subscription,
  type SubscriptionList,
  type SubscriptionRef,
  subscriptionUrl,
} from './queue-api.js';
import { EditSettings } from './settings-dialogs.js';
import { SubscriptionTabs } from './subscription-tabs.js';

const POLL_MS = 2_000;

type Props = { readonly of: SubscriptionRef; readonly subscription: Subscription };

export function SubscriptionPanel({ of }: Pick<Props, 'of'>): JSX.Element {
  const url = subscriptionUrl(of);
  const loaded = useResource<Subscription>(url, POLL_MS);
  if (url === null) {
    return <Empty title="A browser cannot address this name">Use the command line.</Empty>;
  }
  const actions = loaded.data && <Actions of={of} url={url} subscription={loaded.data} />;
  return (
    <Panel title={`Subscription ${printable(of.name)}`} actions={actions}>
      <Loaded resource={loaded}>
        {(subscription) => (
          <>
            <Warnings subscription={subscription} />
            <SubscriptionTabs of={of} subscription={subscription} />
          </>
        )}
      </Loaded>
    </Panel>
  );
}

function Warnings({ subscription }: Pick<Props, 'subscription'>): JSX.Element {
  const { isPaused, isStateFull, moveRefusal, partitions } = subscription;
  const missing = partitions.filter((stats) => stats === null).length;
  const warnings = [
    isPaused && 'Delivery is paused. Sending and settling continue.',
    isStateFull && 'Too many messages are unsettled. No others are delivered until some settle.',
    moveRefusal !== null && `Dead letters cannot be moved: ${printable(moveRefusal)}`,
    missing > 0 && `The counts leave out ${plural(missing, 'unavailable partition')}.`,
  ];
  return (
    <>
      {warnings.map(
        (text) =>
          text && (
            <Note key={text} tone="warn">
              {text}
            </Note>
          ),
      )}
    </>
  );
}

function Actions({ of, url, subscription }: Props & { readonly url: string }): JSX.Element {
  const { isPaused, available, scheduled, retrying, configs } = subscription;
  const sourcesUrl = withQuery('/subscriptions', { deadLetterTopic: of.topic, limit: 1 });
  const hasSources = (useResource<SubscriptionList>(sourcesUrl).data?.total ?? 0) > 0;
  const toggle = useAction(async () => {
    await api.post(routeOf(of, isPaused ? 'resume' : 'pause'));
    reloadAll();
  });
  const purge = async (): Promise<string> => {
    const { count } = await api.post<{ count: number }>(routeOf(of, 'purge'));
    return `Dropped ${plural(count, 'message')}.`;
  };
  const unsubscribe = async (): Promise<string> => {
    await api.delete(url);
    updateQuery({ subscription: null });
    return `Deleted the subscription ${of.name}.`;
  };
  return (
    <>
      {hasSources && <Redrive of={of} count={available} />}
      <button type="button" onClick={() => void toggle.run()}>
        {isPaused ? 'Resume' : 'Pause'}
      </button>
      <EditSettings url={url} configs={configs} />
      <SeekButton
        label="Seek"
        previewUrl={routeOf(of, 'preview-seek')}
        apply={(_plan, offsets) => api.post(routeOf(of, 'seek'), { offsets })}
      >
        <p>
          A seek ends all leases, skips the messages before the position and delivers all from it
          on, even settled ones. The preview counts from the oldest unsettled message.
        </p>
      </SeekButton>
      <ActionButton
        label="Purge"
        title={`Purge ${of.name}?`}
        submitLabel="Purge"
        isDestructive
        onSubmit={purge}
      >
        <p>
          This drops every available, delayed and retrying message of <Name value={of.name} />:{' '}
          {plural(available + scheduled + retrying, 'message')} now. Messages in flight stay.
        </p>
      </ActionButton>
      <ActionButton
        label="Delete subscription"
        title={`Delete the subscription ${of.name}?`}
        submitLabel="Delete subscription"
        isDestructive
        onSubmit={unsubscribe}
      >
        <p>Its settings and delivery state are deleted, and its consumers stop receiving.</p>
      </ActionButton>
      {toggle.error && <ErrorNote error={toggle.error} />}
    </>
  );
}
