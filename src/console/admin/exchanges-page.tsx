/** `#/exchanges?vhost=`: the exchanges of a virtual host. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import { printable } from '../../base/printable.js';
import type { ListedExchange, Page as Items } from '../../service/admin/admin-types.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { updateQuery, useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, SearchBox, textOf } from '../ui/form.js';
import { formatCount } from '../ui/format.js';
import { Page, Panel } from '../ui/page.js';
import { Empty } from '../ui/states.js';
import type { Column } from '../ui/table.js';
import { ArgumentList, ExchangeLink, Features } from './exchange-parts.js';
import { ArgumentsField, argumentsOf, Checkbox, Options } from './inputs.js';
import { Listing } from './listing.js';

const ROUTING_TYPES = ['direct', 'fanout', 'topic', 'headers', 'x-consistent-hash'];
const DELAYED = 'x-delayed-message';

const COLUMNS: readonly Column<ListedExchange>[] = [
  { title: 'Exchange', cell: ({ vhost, name }) => <ExchangeLink vhost={vhost} name={name} /> },
  { title: 'Type', cell: ({ type }) => type },
  { title: 'Features', isSecondary: true, cell: (it) => <Features exchange={it} /> },
  { title: 'Arguments', isSecondary: true, cell: (it) => <ArgumentList of={it.arguments} /> },
  { title: 'Bindings', isNumber: true, cell: (it) => formatCount(it.bindingCount) },
];

export function ExchangesPage(): JSX.Element {
  const [vhost] = useQuery('vhost', '/');
  const vhosts = useResource<Items<string>>('/vhosts?limit=500').data?.items ?? [];
  const filters = (
    <>
      <select
        aria-label="Virtual host"
        value={vhost}
        onChange={({ currentTarget }) => updateQuery({ vhost: currentTarget.value, page: null })}
      >
        <Options of={vhosts.includes(vhost) ? vhosts : [vhost, ...vhosts]} />
      </select>
      <SearchBox label="Search exchanges" />
    </>
  );
  return (
    <Page title="Exchanges" actions={<CreateExchange vhost={vhost} />}>
      <Panel title={`Virtual host ${printable(vhost)}`} actions={filters}>
        <Listing
          label="Exchanges"
          url="/exchanges"
          query={{ vhost }}
          columns={COLUMNS}
          rowKey={({ name }) => name}
          empty={
            <Empty title="No visible exchanges">
              Seeing one needs DESCRIBE on the topic resource exchange:NAME.
            </Empty>
          }
        />
      </Panel>
    </Page>
  );
}

function CreateExchange({ vhost }: { readonly vhost: string }): JSX.Element {
  const [type, setType] = useState('direct');
  const create = async (form: FormData): Promise<string> => {
    const name = textOf(form, 'name');
    const given = argumentsOf(form);
    const delayedType = { 'x-delayed-type': textOf(form, 'delayedType') };
    await api.post('/exchanges', {
      vhost,
      name,
      type,
      isDurable: !form.has('isTransient'),
      isAutoDelete: form.has('isAutoDelete'),
      isInternal: form.has('isInternal'),
      arguments: type === DELAYED ? Object.assign(delayedType, given) : given,
    });
    return `Declared the exchange ${name}`;
  };
  return (
    <ActionButton
      label="Create exchange"
      title={`Create an exchange in ${vhost}`}
      submitLabel="Create"
      isPrimary
      onSubmit={create}
    >
      <Field label="Name">
        <input name="name" required autocomplete="off" />
      </Field>
      <Field label="Type">
        <select value={type} onChange={({ currentTarget }) => setType(currentTarget.value)}>
          <Options of={[...ROUTING_TYPES, DELAYED]} />
        </select>
      </Field>
      {type === DELAYED && (
        <Field label="Routing after the delay">
          <select name="delayedType">
            <Options of={ROUTING_TYPES} />
          </select>
        </Field>
      )}
      <Checkbox name="isTransient" label="Transient: not declared as durable" />
      <Checkbox name="isAutoDelete" label="Auto-delete: goes with its last binding" />
      <Checkbox name="isInternal" label="Internal: clients cannot publish to it" />
      <ArgumentsField example='{"alternate-exchange": "unrouted"}' />
    </ActionButton>
  );
}
