/** The root component: the login, or the navigation around the current page. */
import type { JSX } from 'preact';
import { useEffect, useErrorBoundary, useRef } from 'preact/hooks';
import { session } from '../api/session.js';
import { PAGES } from '../pages.js';
import { href, matchPath, useRoute } from '../router.js';
import { useStore } from '../store.js';
import { Page } from '../ui/page.js';
import { Empty, ErrorNote, Loading } from '../ui/states.js';
import { Toasts } from '../ui/toast.js';
import { Login } from './login.js';
import { NodeBanner } from './node-banner.js';
import { Sidebar } from './sidebar.js';

export function App(): JSX.Element {
  const state = useStore(session);
  const { path } = useRoute();
  const main = useRef<HTMLElement>(null);
  // As after a page load, the next Tab and a screen reader start at the top of the new content.
  useEffect(() => {
    scrollTo(0, 0);
    main.current?.focus({ preventScroll: true });
  }, [path]);
  if (state.kind === 'login') return <Login schemes={state.schemes} />;
  if (state.kind === 'loading') {
    return (
      <main class="centered">{state.error ? <ErrorNote error={state.error} /> : <Loading />}</main>
    );
  }
  return (
    <div class="app">
      <button type="button" class="skip" onClick={() => main.current?.focus()}>
        Skip to content
      </button>
      <Sidebar identity={state.identity} />
      <main ref={main} tabIndex={-1}>
        <NodeBanner />
        <CurrentPage key={path} path={path} />
        <Toasts />
      </main>
    </div>
  );
}

function CurrentPage({ path }: { readonly path: string }): JSX.Element {
  const [error, reset] = useErrorBoundary(reportError);
  if (error) {
    return (
      <Page title="This page failed">
        <ErrorNote error={error} retry={reset} />
      </Page>
    );
  }
  for (const [pattern, Component] of Object.entries(PAGES)) {
    const params = matchPath(pattern, path);
    if (params !== null) return <Component params={params} />;
  }
  return (
    <Page title="Page not found">
      <Empty title="The console has no such page">
        <a href={href('/')}>Go to the cluster</a>
      </Empty>
    </Page>
  );
}
