/** The loading, empty and error states, and notes. */
import type { ComponentChildren, JSX } from 'preact';
import { printableLines } from '../../base/printable.js';
import { isForbidden, type Resource } from '../api/use-resource.js';
import type { Tone } from './text.js';

/** Renders a resource's data once it has loaded. Old data stays below a transient error. */
export function Loaded<T>(props: {
  readonly resource: Resource<T>;
  readonly children: (data: T) => ComponentChildren;
}): JSX.Element {
  const { data, error, reload } = props.resource;
  return (
    <>
      {error && <ErrorNote error={error} retry={reload} />}
      {data === undefined ? error === null && <Loading /> : props.children(data)}
    </>
  );
}

export function Loading(): JSX.Element {
  return (
    <p class="loading" role="status">
      Loading…
    </p>
  );
}

/** The children say how to get something to show. */
export function Empty(props: {
  readonly title: string;
  readonly children?: ComponentChildren;
}): JSX.Element {
  return (
    <div class="empty">
      <strong>{props.title}</strong>
      {props.children && <div>{props.children}</div>}
    </div>
  );
}

export function ErrorNote(props: {
  readonly error: Error;
  readonly retry?: () => void;
}): JSX.Element {
  const { error, retry } = props;
  return (
    <Note tone={isForbidden(error) ? 'warn' : 'bad'}>
      <span class="sentence">{printableLines(error.message)}</span>{' '}
      {retry && (
        <button type="button" class="link" onClick={retry}>
          Try again
        </button>
      )}
    </Note>
  );
}

export function Note(props: {
  readonly tone?: Tone;
  readonly children: ComponentChildren;
}): JSX.Element {
  const { tone = 'info' } = props;
  return (
    <div class={`note ${tone}`} role={tone === 'bad' ? 'alert' : 'status'}>
      {props.children}
    </div>
  );
}
