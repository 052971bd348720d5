/** What the list of exchanges and the page of one exchange both show. */
import type { JSX } from 'preact';
import type { ListedExchange } from '../../service/admin/admin-types.js';
import { href } from '../router.js';
import { Badge, Name } from '../ui/text.js';

/** The default exchange has an empty name, so links use RabbitMQ's alias. */
export const DEFAULT_EXCHANGE = 'amq.default';

export function ExchangeLink(props: {
  readonly vhost: string;
  readonly name: string;
}): JSX.Element {
  const name = props.name || DEFAULT_EXCHANGE;
  return (
    <a href={href('/exchanges/bindings', { vhost: props.vhost, name })}>
      <Name value={name} />
    </a>
  );
}

export function Features({ exchange }: { readonly exchange: ListedExchange }): JSX.Element {
  return (
    <span class="row">
      <Badge>{exchange.isDurable ? 'durable' : 'transient'}</Badge>
      {exchange.isAutoDelete && <Badge tone="warn">auto-delete</Badge>}
      {exchange.isInternal && <Badge tone="info">internal</Badge>}
    </span>
  );
}

export function ArgumentList({ of }: { readonly of: ListedExchange['arguments'] }): JSX.Element {
  const entries = Object.entries(of);
  if (entries.length === 0) return <span class="muted">–</span>;
  return (
    <>
      {entries.map(([name, value]) => (
        <div key={name}>
          <Name value={`${name}: ${JSON.stringify(value)}`} />
        </div>
      ))}
    </>
  );
}
