/** Form fields, the search box, and the state of a running action. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { updateQuery, useQuery } from '../router.js';

const TYPING_PAUSE_MS = 200;

/** Labels the one input among its children. */
export function Field(props: {
  readonly label: string;
  readonly hint?: ComponentChildren;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <div class="field">
      <label>
        <span>{props.label}</span>
        {props.children}
      </label>
      {props.hint && <small class="muted">{props.hint}</small>}
    </div>
  );
}

/** Empty if the form has no such field. */
export function textOf(form: FormData, name: string): string {
  return String(form.get(name) ?? '');
}

/** Edits a query parameter (`q` by default), and returns to the first page. */
export function SearchBox(props: { readonly label: string; readonly name?: string }): JSX.Element {
  const { label, name = 'q' } = props;
  const [value] = useQuery(name);
  const [text, setText] = useState(value);
  useEffect(() => setText(value), [value]);
  useEffect(() => {
    if (text === value) return;
    const timer = setTimeout(() => updateQuery({ [name]: text, page: null }), TYPING_PAUSE_MS);
    return () => clearTimeout(timer);
  }, [text]);
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      value={text}
      onInput={({ currentTarget }) => setText(currentTarget.value)}
    />
  );
}

export type Action<A extends unknown[]> = {
  /** Ignored while busy. Never rejects. */
  run(...args: A): Promise<void>;
  readonly isBusy: boolean;
  readonly error: Error | null;
};

export function useAction<A extends unknown[]>(work: (...args: A) => Promise<unknown>): Action<A> {
  const [state, setState] = useState({ isBusy: false, error: null as Error | null });
  // A double click arrives before the next render.
  const isRunning = useRef(false);
  const run = async (...args: A): Promise<void> => {
    if (isRunning.current) return;
    isRunning.current = true;
    setState({ isBusy: true, error: null });
    let error: Error | null = null;
    try {
      await work(...args);
    } catch (thrown) {
      error = thrown as Error;
    }
    isRunning.current = false;
    setState({ isBusy: false, error });
  };
  return { ...state, run };
}
