/** Says when requests go to another node than the one that served the page, or to none. */
import type { JSX } from 'preact';
import { HOME_URL, isOnline, target } from '../api/nodes.js';
import { useRoute } from '../router.js';
import { useStore } from '../store.js';
import { Note } from '../ui/states.js';

export function NodeBanner(): JSX.Element | null {
  const { url, nodeId } = useStore(target);
  // The link follows the route.
  useRoute();
  if (!useStore(isOnline)) {
    return <Note tone="bad">No node responds. This page shows old data and keeps trying.</Note>;
  }
  if (url === HOME_URL) return null;
  return (
    <Note tone="warn">
      The node that served this page stopped responding, so the console now uses node {nodeId}.{' '}
      <a href={`${url}/console${location.hash}`}>Open it on node {nodeId}</a>
    </Note>
  );
}
