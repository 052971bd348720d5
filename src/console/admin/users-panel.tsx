/** Lists, creates and deletes users, and changes their passwords. */
import type { JSX } from 'preact';
import { printable } from '../../base/printable.js';
import type { ListedUser, SecuritySummary } from '../../service/admin/admin-types.js';
import { api, credentials } from '../api/client.js';
import { basicHeader } from '../api/session.js';
import { href } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, SearchBox, textOf } from '../ui/form.js';
import { Panel } from '../ui/page.js';
import { Empty } from '../ui/states.js';
import type { Column } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { withQuery } from '../url.js';
import { GuardedAction } from './guarded-action.js';
import { Listing } from './listing.js';

type UserProps = { readonly name: string; readonly isSelf: boolean };

export function UsersPanel({ security }: { readonly security: SecuritySummary }): JSX.Element {
  const isSelf = (name: string): boolean => security.principal === `User:${name}`;
  const columns: Column<ListedUser>[] = [
    {
      title: 'User',
      cell: ({ name, hasSecretKey, isSuperUser }) => (
        <span class="row">
          <Name value={name} />
          {isSelf(name) && <Badge tone="info">you</Badge>}
          {isSuperUser && <Badge tone="warn">super user</Badge>}
          {hasSecretKey && <Badge tone="info">secret key</Badge>}
        </span>
      ),
    },
    {
      title: 'Mechanisms',
      isSecondary: true,
      cell: (user) => user.credentials.map(({ mechanism }) => mechanism).join(', '),
    },
    {
      title: 'Actions',
      cell: ({ name }) => (
        <div class="row">
          {security.hasAuthorization && (
            <a
              href={href('/users', { tab: 'acls', principal: `User:${name}` })}
              aria-label={printable(`ACLs of ${name}`)}
            >
              ACLs
            </a>
          )}
          {security.mayAlter && <ChangePassword name={name} isSelf={isSelf(name)} />}
          {security.mayAlter && <DeleteUser name={name} />}
        </div>
      ),
    },
  ];
  const actions = (
    <>
      <SearchBox label="Search users" />
      {security.mayAlter && <CreateUser />}
    </>
  );
  return (
    <Panel title="Users" actions={actions}>
      <Listing
        label="Users"
        url="/users"
        columns={columns}
        rowKey={({ name }) => name}
        empty={<Empty title="No users">Users with a token or a certificate need no entry.</Empty>}
      />
    </Panel>
  );
}

function CreateUser(): JSX.Element {
  const create = async (form: FormData): Promise<string> => {
    const name = textOf(form, 'name');
    await api.post('/users', { name, password: passwordOf(form) });
    return `Created the user ${name}`;
  };
  return (
    <ActionButton
      label="Create user"
      title="Create a user"
      submitLabel="Create"
      isPrimary
      onSubmit={create}
    >
      <Field label="Name" hint="A name with a colon cannot log in over HTTP.">
        <input name="name" required autocomplete="off" />
      </Field>
      <PasswordFields />
    </ActionButton>
  );
}

function ChangePassword({ name, isSelf }: UserProps): JSX.Element {
  const change = async (form: FormData): Promise<string> => {
    const password = passwordOf(form);
    await api.post('/users/password', { name, password });
    if (isSelf && credentials.value?.startsWith('Basic ')) {
      credentials.set(basicHeader(name, password));
    }
    return `Changed the password of ${name}`;
  };
  return (
    <ActionButton
      label="Change password"
      ariaLabel={printable(`Change password of ${name}`)}
      title={`Change the password of ${name}`}
      submitLabel="Change password"
      onSubmit={change}
    >
      <PasswordFields />
      <p>
        The old password stops working for new logins.
        {isSelf && ' This is your own user: update your client config and password files too.'}
      </p>
    </ActionButton>
  );
}

function DeleteUser({ name }: { readonly name: string }): JSX.Element {
  return (
    <GuardedAction
      label="Delete"
      ariaLabel={printable(`Delete ${name}`)}
      title={`Delete ${name}?`}
      submitLabel="Delete"
      isDestructive
      onSubmit={(force) =>
        api.delete(withQuery('/users', { name, force })).then(() => `Deleted ${name}`)
      }
    >
      <p>
        Its connections close. Its ACLs and quotas remain, and would apply to a new user of the same
        name.
      </p>
    </GuardedAction>
  );
}

function PasswordFields(): JSX.Element {
  return (
    <>
      <Field label="New password">
        <input type="password" name="password" required autocomplete="new-password" />
      </Field>
      <Field label="Repeat the password">
        <input type="password" name="repeated" required autocomplete="new-password" />
      </Field>
    </>
  );
}

function passwordOf(form: FormData): string {
  const password = textOf(form, 'password');
  if (password !== textOf(form, 'repeated')) throw new Error('The passwords do not match.');
  return password;
}
