/** `#/users?tab=`: users and ACLs, below a note on what the cluster enforces. */
import type { JSX } from 'preact';
import type { SecuritySummary } from '../../service/admin/admin-types.js';
import { useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { Page, Tabs } from '../ui/page.js';
import { Loaded, Note } from '../ui/states.js';
import { AclsPanel } from './acls-panel.js';
import { UsersPanel } from './users-panel.js';

export function SecurityPage(): JSX.Element {
  const resource = useResource<SecuritySummary>('/security');
  const tab = useQuery('tab')[0] === 'acls' ? 'acls' : 'users';
  return (
    <Page title="Users and ACLs">
      <Loaded resource={resource}>
        {(security) => (
          <>
            <Notes security={security} />
            <Tabs name="tab" current={tab} tabs={{ users: 'Users', acls: 'ACLs' }} />
            {tab === 'acls' ? (
              <AclsPanel security={security} />
            ) : (
              <UsersPanel security={security} />
            )}
          </>
        )}
      </Loaded>
    </Page>
  );
}

function Notes({ security }: { readonly security: SecuritySummary }): JSX.Element {
  const { hasSasl, openListeners, hasAuthorization, mayAlter } = security;
  return (
    <>
      {!hasSasl && (
        <Note tone="warn">
          <strong>No listener requires a password.</strong> Add <code>sasl</code> to the listeners
          in cluster.yml, or create a secured cluster with <code>lograft init</code>.
        </Note>
      )}
      {openListeners.length > 0 && (
        <Note tone="warn">
          <strong>Authentication is off</strong> on {openListeners.join(', ')}: clients there act as
          User:ANONYMOUS.
        </Note>
      )}
      {!hasAuthorization && (
        <Note tone="warn">
          <strong>Authorization is off:</strong> every client may do everything.
        </Note>
      )}
      {!mayAlter && <Note>Changing users and ACLs needs ALTER on the cluster.</Note>}
    </>
  );
}
