/** Inline elements that the group pages share. */
import type { JSX } from 'preact';
import type { LagSum, ListedGroup } from '../../service/groups/group-views.js';
import { href } from '../router.js';
import { formatCount, plural } from '../ui/format.js';
import { Badge, Name, type Tone } from '../ui/text.js';
import { path } from '../url.js';

const TONES: Readonly<Record<string, Tone>> = { Stable: 'ok', Empty: 'neutral' };

export function GroupState({ state }: { readonly state: string }): JSX.Element {
  return <Badge tone={TONES[state] ?? 'warn'}>{state}</Badge>;
}

export function protocolOf({ type, protocolType }: ListedGroup): string {
  if (type !== 'classic') return type === 'share' ? 'share' : 'consumer (KIP-848)';
  if (protocolType === '') return 'offsets only';
  if (protocolType === 'rocketmq') return 'RocketMQ';
  return protocolType === 'consumer' ? 'classic' : `classic (${protocolType})`;
}

/** A sum that leaves out partitions is a lower bound. */
export function Lag({ of }: { readonly of: LagSum }): JSX.Element {
  const { lag, unavailableCount } = of;
  if (unavailableCount === 0 || lag === null) return <>{formatCount(lag)}</>;
  const title = `Without ${plural(unavailableCount, 'unavailable partition')}`;
  return <span title={title}>≥ {formatCount(lag)}</span>;
}

export function TopicLink({ topic }: { readonly topic: string }): JSX.Element {
  return (
    <a href={href(path`/topics/${topic}`)}>
      <Name value={topic} />
    </a>
  );
}
