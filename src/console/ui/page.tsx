/** The building blocks of a page: its heading, panels, tabs, key figures and lists of facts. */
import type { ComponentChildren, JSX } from 'preact';
import { useEffect } from 'preact/hooks';
import { printable } from '../../base/printable.js';
import { href, useRoute } from '../router.js';
import { Name, type Tone } from './text.js';

type Section = {
  readonly title: string;
  /** Buttons, beside the title. */
  readonly actions?: ComponentChildren;
  readonly children?: ComponentChildren;
};

export function Page(
  props: Section & {
    /** The pages above this one. */
    readonly parents?: readonly { readonly label: string; readonly href: string }[];
  },
): JSX.Element {
  const { title, parents = [] } = props;
  useEffect(() => {
    document.title = `${printable(title)} · lograft`;
  }, [title]);
  return (
    <div class="stack">
      <div class="heading">
        <div>
          {parents.length > 0 && (
            <nav class="breadcrumbs" aria-label="Breadcrumbs">
              {parents.map((parent) => (
                <a key={parent.href} href={parent.href}>
                  <Name value={parent.label} />
                </a>
              ))}
            </nav>
          )}
          <h1>
            <Name value={title} />
          </h1>
        </div>
        <div class="row">{props.actions}</div>
      </div>
      {props.children}
    </div>
  );
}

export function Panel({ title, actions, children }: Section): JSX.Element {
  return (
    <section class="panel stack" aria-label={title}>
      <div class="heading">
        <h2>{title}</h2>
        <div class="row">{actions}</div>
      </div>
      {children}
    </section>
  );
}

/** Links that set one query parameter. Read it with `useQuery`. */
export function Tabs(props: {
  readonly name: string;
  readonly current: string;
  /** Labels by value. */
  readonly tabs: Readonly<Record<string, ComponentChildren>>;
}): JSX.Element {
  const { path, query } = useRoute();
  return (
    <nav class="tabs" aria-label={props.name}>
      {Object.entries(props.tabs).map(([value, label]) => (
        <a
          key={value}
          href={href(path, { ...query, page: null, [props.name]: value })}
          aria-current={value === props.current ? 'page' : undefined}
        >
          {label}
        </a>
      ))}
    </nav>
  );
}

/** A row of key figures. Its children are {@link Stat}s. */
export function Stats({ children }: { readonly children: ComponentChildren }): JSX.Element {
  return <dl class="stats">{children}</dl>;
}

export function Stat(props: {
  readonly label: string;
  readonly tone?: Tone | undefined;
  readonly children: ComponentChildren;
}): JSX.Element {
  return (
    <div class={`stat ${props.tone ?? ''}`}>
      <dt>{props.label}</dt>
      <dd>{props.children}</dd>
    </div>
  );
}

/** Values by label. Null and undefined ones are left out. */
export function Facts(props: {
  readonly of: Readonly<Record<string, ComponentChildren>>;
}): JSX.Element {
  const entries = Object.entries(props.of).filter(([, value]) => (value ?? null) !== null);
  return (
    <dl class="facts">
      {entries.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
