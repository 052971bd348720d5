/** Lists, filters and removes ACLs. */
import type { JSX } from 'preact';
import { printable } from '../../base/printable.js';
import type { AclBinding } from '../../security/acl/acl-binding.js';
import type { SecuritySummary } from '../../service/admin/admin-types.js';
import { api } from '../api/client.js';
import { updateQuery, useRoute } from '../router.js';
import { SearchBox } from '../ui/form.js';
import { Facts, Panel } from '../ui/page.js';
import { Empty } from '../ui/states.js';
import type { Column } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { withQuery } from '../url.js';
import { AddAcls } from './add-acls.js';
import { GuardedAction } from './guarded-action.js';
import { Options } from './inputs.js';
import { Listing } from './listing.js';

const COLUMNS: readonly Column<AclBinding>[] = [
  { title: 'Principal', cell: ({ principal }) => <Name value={principal} /> },
  {
    title: 'Permission',
    cell: ({ permissionType, operation }) => (
      <span class="row">
        <Badge tone={permissionType === 'DENY' ? 'bad' : 'ok'}>{permissionType}</Badge>
        {operation}
      </span>
    ),
  },
  {
    title: 'Resource',
    cell: ({ resourceType, resourceName, patternType }) => (
      <span class="row">
        <span class="muted">{resourceType}</span>
        <Name value={resourceName} />
        {patternType === 'PREFIXED' && <Badge>prefix</Badge>}
      </span>
    ),
  },
  { title: 'Host', cell: ({ host }) => host },
];
const ACTIONS: Column<AclBinding> = { title: 'Actions', cell: (acl) => <RemoveAcl acl={acl} /> };

export function AclsPanel({ security }: { readonly security: SecuritySummary }): JSX.Element {
  const { principal = '', resourceType = '', resourceName } = useRoute().query;
  const { mayAlter, superUsers, allowIfNoAcl } = security;
  if (!security.hasAuthorization) {
    return (
      <Empty title="ACLs are disabled">
        Set <code>authorization.enabled</code> in cluster.yml, and restart the nodes.
      </Empty>
    );
  }
  const isFiltered = Boolean(principal || resourceType || resourceName);
  return (
    <Panel title="ACLs" actions={mayAlter && <AddAcls security={security} principal={principal} />}>
      <p class="muted">
        A denial wins. A resource without ACLs is {allowIfNoAcl ? 'open to all' : 'closed'}. Super
        users need none: <Name value={superUsers.join(', ') || 'there are none'} />.
      </p>
      <div class="row">
        <SearchBox label="Search ACLs" />
        <SearchBox label="Principal (User:NAME)" name="principal" />
        <SearchBox label="Applies to the name" name="resourceName" />
        <select
          aria-label="Resource type"
          value={resourceType}
          onChange={(event) => updateQuery({ resourceType: event.currentTarget.value, page: null })}
        >
          <option value="">All resources</option>
          <Options of={Object.keys(security.operations)} />
        </select>
      </div>
      <Listing
        label="ACLs"
        url="/acls"
        query={{ principal, resourceType, resourceName }}
        columns={mayAlter ? [...COLUMNS, ACTIONS] : COLUMNS}
        rowKey={(acl) => JSON.stringify(acl)}
        empty={<Empty title={isFiltered ? 'No matches' : 'No ACLs'} />}
      />
    </Panel>
  );
}

function RemoveAcl({ acl }: { readonly acl: AclBinding }): JSX.Element {
  const { principal, permissionType, operation, resourceType, resourceName } = acl;
  const facts = {
    Principal: <Name value={principal} />,
    Permission: `${permissionType} ${operation}`,
    Resource: <Name value={`${resourceType} ${resourceName}`} />,
    Pattern: acl.patternType,
    Host: acl.host,
  };
  return (
    <GuardedAction
      label="Remove"
      ariaLabel={printable(
        `Remove ${permissionType} ${operation} on ${resourceName} for ${principal}`,
      )}
      title="Remove this ACL?"
      submitLabel="Remove"
      isDestructive
      onSubmit={(force) =>
        api.delete(withQuery('/acls', { ...acl, force })).then(() => 'Removed the ACL')
      }
    >
      <Facts of={facts} />
    </GuardedAction>
  );
}
