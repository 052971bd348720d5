/** A backlog's link, trend and findings. */
import type { JSX } from 'preact';
import { printable } from '../../base/printable.js';
import type {
  Backlog,
  Finding,
  Reader,
  Severity,
  Trend,
} from '../../service/backlogs/backlog-views.js';
import { href } from '../router.js';
import { formatDuration } from '../ui/format.js';
import { Badge, Name, type Tone } from '../ui/text.js';
import { path } from '../url.js';
import './backlogs.css';

const TRENDS: Readonly<Record<Trend, readonly [string, Tone]>> = {
  ok: ['keeping up', 'ok'],
  measuring: ['measuring', 'neutral'],
  draining: ['draining', 'info'],
  steady: ['not shrinking', 'warn'],
  growing: ['growing', 'warn'],
  stalled: ['stalled', 'warn'],
  unavailable: ['unavailable', 'bad'],
};
const TONES: Readonly<Record<Severity, Tone>> = { critical: 'bad', warning: 'warn', info: 'info' };

export function keyOf({ kind, topic, name }: Reader): string {
  return `${kind} ${topic} ${name}`;
}

export function ReaderLink({ of: { kind, name, topic } }: { readonly of: Reader }): JSX.Element {
  const isGroup = kind === 'group';
  const target = isGroup
    ? href(path`/groups/${name}`, { topic })
    : href(path`/queues/${topic}`, { subscription: name });
  return (
    <span class="reader">
      <a href={target}>
        <Name value={name} />
      </a>{' '}
      <span class="muted">{!isGroup && name === topic ? 'queue' : `${kind} on ${topic}`}</span>
    </span>
  );
}

export function TrendBadge({ of: { trend, drainMs } }: { readonly of: Backlog }): JSX.Element {
  const [label, tone] = TRENDS[trend];
  return (
    <Badge tone={tone}>{drainMs === null ? label : `drains in ${formatDuration(drainMs)}`}</Badge>
  );
}

/** No live region: the figures change with every sample. */
export function Findings({ of }: { readonly of: readonly Finding[] }): JSX.Element {
  return (
    <>
      {of.map(({ severity, what, help, command }, i) => (
        <div key={i} class={`note finding ${TONES[severity]}`}>
          <strong>
            {severity === 'critical' && 'Critical: '}
            {printable(what)}
          </strong>
          <span>{help}</span>
          {command !== null && <code>{command}</code>}
        </div>
      ))}
    </>
  );
}
