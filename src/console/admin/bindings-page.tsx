/** `#/exchanges/bindings?vhost=&name=`: one exchange, and the bindings from and to it. */
import type { JSX } from 'preact';
import { printable } from '../../base/printable.js';
import type { ListedBinding, ListedExchange } from '../../service/admin/admin-types.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { href, navigate, useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, SearchBox, textOf } from '../ui/form.js';
import { plural } from '../ui/format.js';
import { Facts, Page, Panel, Tabs } from '../ui/page.js';
import { Empty, Loaded, Note } from '../ui/states.js';
import type { Column } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { path, withQuery } from '../url.js';
import { ArgumentList, DEFAULT_EXCHANGE, ExchangeLink, Features } from './exchange-parts.js';
import { ArgumentsField, argumentsOf, Options } from './inputs.js';
import { Listing } from './listing.js';

type ExchangeProps = { readonly exchange: ListedExchange };
type BindingProps = { readonly binding: ListedBinding };

const KEY_HINTS: Readonly<Record<string, string>> = {
  topic: 'Words between dots: * matches one word, and # any number.',
  fanout: 'A fanout exchange ignores it.',
  headers: 'A headers exchange ignores it, and matches the arguments.',
  'x-consistent-hash': 'The weight of the destination, such as 1.',
};

const SOURCE: Column<ListedBinding> = {
  title: 'Source',
  cell: ({ vhost, source }) => <ExchangeLink vhost={vhost} name={source} />,
};
const DESTINATION: Column<ListedBinding> = {
  title: 'Destination',
  cell: (binding) => <Destination binding={binding} />,
};
const MATCHING: readonly Column<ListedBinding>[] = [
  { title: 'Routing key', cell: ({ routingKey }) => <Name value={routingKey} /> },
  { title: 'Arguments', cell: (binding) => <ArgumentList of={binding.arguments} /> },
];
const ACTIONS: Column<ListedBinding> = {
  title: 'Actions',
  cell: (binding) => <Unbind binding={binding} />,
};

export function BindingsPage(): JSX.Element {
  const [vhost] = useQuery('vhost', '/');
  const [title] = useQuery('name', DEFAULT_EXCHANGE);
  const query = { vhost, exchange: title === DEFAULT_EXCHANGE ? '' : title, limit: 1 };
  const resource = useResource<ExchangeProps>(withQuery('/bindings', query));
  const exchange = resource.data?.exchange;
  const parents = [{ label: 'Exchanges', href: href('/exchanges', { vhost }) }];
  const actions = exchange && !title.startsWith('amq.') && <DeleteExchange exchange={exchange} />;
  return (
    <Page title={title} parents={parents} actions={actions}>
      <Loaded resource={resource}>
        {(data) => (
          <>
            <Settings exchange={data.exchange} />
            <Bindings exchange={data.exchange} />
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Settings({ exchange }: ExchangeProps): JSX.Element {
  const { vhost, alternate, policy } = exchange;
  const facts = {
    'Virtual host': <Name value={vhost} />,
    Type: exchange.type,
    Features: <Features exchange={exchange} />,
    Arguments: <ArgumentList of={exchange.arguments} />,
    'Alternate exchange':
      alternate === null ? null : <ExchangeLink vhost={vhost} name={alternate} />,
    Policy: policy && <Name value={policy} />,
  };
  return (
    <Panel title="Settings">
      <Facts of={facts} />
    </Panel>
  );
}

function Bindings({ exchange }: ExchangeProps): JSX.Element {
  const { vhost, name } = exchange;
  const isDefault = name === '';
  const direction = useQuery('direction')[0] === 'to' && !isDefault ? 'to' : 'from';
  const actions = (
    <>
      <SearchBox label="Search bindings" />
      {!isDefault && <Bind exchange={exchange} />}
    </>
  );
  const tabs = { from: 'From this exchange', to: 'To this exchange' };
  return (
    <Panel title="Bindings" actions={actions}>
      {isDefault ? (
        <Note>Every queue is bound to the default exchange by its name.</Note>
      ) : (
        <Tabs name="direction" current={direction} tabs={tabs} />
      )}
      <Listing
        label="Bindings"
        url="/bindings"
        query={{ vhost, exchange: name, direction }}
        columns={[
          direction === 'to' ? SOURCE : DESTINATION,
          ...MATCHING,
          ...(isDefault ? [] : [ACTIONS]),
        ]}
        rowKey={(binding) => JSON.stringify(binding)}
        empty={<Empty title="No bindings" />}
      />
    </Panel>
  );
}

function Destination({ binding }: BindingProps): JSX.Element {
  const { vhost, destination, destinationType, topic, isStream } = binding;
  const isExchange = destinationType === 'exchange';
  let target = <Name value={destination} />;
  if (isExchange) target = <ExchangeLink vhost={vhost} name={destination} />;
  else if (topic !== null) {
    target = (
      <a href={href(isStream ? path`/topics/${topic}` : path`/queues/${topic}`)}>{target}</a>
    );
  }
  const kind = isStream ? 'stream' : topic === null ? 'exclusive queue' : 'queue';
  return (
    <span class="row">
      {target}
      <Badge tone={isExchange ? 'info' : 'neutral'}>{isExchange ? 'exchange' : kind}</Badge>
    </span>
  );
}

function Bind({ exchange: { vhost, name: source, type } }: ExchangeProps): JSX.Element {
  const bind = async (form: FormData): Promise<string> => {
    const destination = textOf(form, 'destination');
    await api.post('/bindings', {
      vhost,
      source,
      destinationType: textOf(form, 'destinationType'),
      destination,
      routingKey: textOf(form, 'routingKey'),
      arguments: argumentsOf(form),
    });
    return `Bound ${destination}`;
  };
  return (
    <ActionButton
      label="Add binding"
      title={`Add a binding from ${source}`}
      submitLabel="Bind"
      isPrimary
      onSubmit={bind}
    >
      <Field label="Destination name">
        <input name="destination" required autocomplete="off" />
      </Field>
      <Field label="Destination type">
        <select name="destinationType">
          <Options of={['queue', 'exchange']} />
        </select>
      </Field>
      <Field label="Routing key" hint={KEY_HINTS[type]}>
        <input name="routingKey" autocomplete="off" />
      </Field>
      <ArgumentsField example='{"x-match": "all", "region": "eu"}' />
    </ActionButton>
  );
}

function Unbind({
  binding: { topic: _topic, isStream: _isStream, ...binding },
}: BindingProps): JSX.Element {
  const { source, destination, routingKey } = binding;
  return (
    <ActionButton
      label="Unbind"
      ariaLabel={printable(`Unbind ${destination} from ${source}, key ${routingKey}`)}
      title="Delete this binding?"
      submitLabel="Unbind"
      isDestructive
      onSubmit={() => api.post('/bindings/delete', binding).then(() => `Unbound ${destination}`)}
    >
      <p>
        <Name value={source} /> stops routing to <Name value={destination} /> by the key{' '}
        <Name value={routingKey} />. An auto-delete exchange goes with its last binding.
      </p>
    </ActionButton>
  );
}

function DeleteExchange({ exchange: { vhost, name, bindingCount } }: ExchangeProps): JSX.Element {
  const remove = async (): Promise<string> => {
    await api.delete(withQuery('/exchanges', { vhost, name }));
    // Leaves at once, or the page would reload the deleted exchange.
    const hasLeft = new Promise((resolve) =>
      addEventListener('hashchange', resolve, { once: true }),
    );
    navigate('/exchanges', { vhost });
    await hasLeft;
    return `Deleted the exchange ${name}`;
  };
  return (
    <ActionButton
      label="Delete exchange"
      title={`Delete ${name}?`}
      submitLabel="Delete"
      isDestructive
      onSubmit={remove}
    >
      <p>
        This also deletes its {plural(bindingCount, 'binding')} and any bindings to it. Publishing
        to it will fail. Queues keep their messages.
      </p>
    </ActionButton>
  );
}
