/** Small inline elements: users' names, times and badges. */
import type { ComponentChildren, JSX } from 'preact';
import { printable } from '../../base/printable.js';
import { formatFromNow, formatTime } from './format.js';

export type Tone = 'ok' | 'warn' | 'bad' | 'info' | 'neutral';

/** A name that a user chose. It wraps anywhere, and cannot reorder its neighbours. */
export function Name({ value }: { readonly value: string }): JSX.Element {
  return value === '' ? (
    <span class="muted">(empty)</span>
  ) : (
    <bdi class="name">{printable(value)}</bdi>
  );
}

/** Shows the absolute or the relative time, and the other as a tooltip. */
export function Time(props: {
  readonly ms: number | null | undefined;
  readonly isRelative?: boolean;
}): JSX.Element {
  const texts = [formatTime(props.ms), formatFromNow(props.ms)];
  const [shown, title] = props.isRelative ? texts.reverse() : texts;
  return (
    <span class="time" title={title}>
      {shown}
    </span>
  );
}

export function Badge(props: {
  readonly tone?: Tone;
  readonly children: ComponentChildren;
}): JSX.Element {
  return <span class={`badge ${props.tone ?? 'neutral'}`}>{props.children}</span>;
}
