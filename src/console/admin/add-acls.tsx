/** The form that adds ACLs, with the producer and consumer presets of `lograft acl add`. */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { AclRule, Page, SecuritySummary } from '../../service/admin/admin-types.js';
import { api } from '../api/client.js';
import { Field, textOf } from '../ui/form.js';
import { plural } from '../ui/format.js';
import { withQuery } from '../url.js';
import { GuardedAction } from './guarded-action.js';
import { Checkbox, Options } from './inputs.js';

type ResourceType = AclRule['resourceType'];
type Roles = NonNullable<AclRule['roles']>;
type Props = { readonly security: SecuritySummary };

const PRESETS: Readonly<Record<string, Roles>> = {
  Producer: ['producer'],
  Consumer: ['consumer'],
  'Producer and consumer': ['producer', 'consumer'],
  Custom: [],
};

export function AddAcls({
  security,
  principal,
}: Props & { readonly principal: string }): JSX.Element {
  const add = async (force: boolean, form: FormData): Promise<string> => {
    const url = withQuery('/acls', { force });
    const { total } = await api.post<Page<unknown>>(url, { rules: rulesOf(form) });
    return `Added ${plural(total, 'ACL')}`;
  };
  return (
    <GuardedAction label="Add ACLs" title="Add ACLs" submitLabel="Add" isPrimary onSubmit={add}>
      <Field label="User" hint="A name, or * for everyone.">
        <input name="user" required autocomplete="off" defaultValue={principal} />
      </Field>
      <AccessFields security={security} />
      <Field label="Host" hint="Optional. The client's IP address.">
        <input name="host" autocomplete="off" />
      </Field>
      <Checkbox name="isPrefixed" label="The names are prefixes" />
      <Checkbox name="isDenied" label="Deny instead of allow" />
    </GuardedAction>
  );
}

function AccessFields({ security }: Props): JSX.Element {
  const [preset, setPreset] = useState('Producer');
  const roles = PRESETS[preset] ?? [];
  const grants = [
    roles.includes('producer') && 'Producers write, describe and create the topic.',
    roles.includes('consumer') && 'Consumers read and describe the topic, and read the group.',
  ];
  return (
    <>
      <Field label="Preset" hint={grants.filter(Boolean).join(' ')}>
        <select
          name="preset"
          value={preset}
          onChange={({ currentTarget }) => setPreset(currentTarget.value)}
        >
          <Options of={Object.keys(PRESETS)} />
        </select>
      </Field>
      {roles.length === 0 ? (
        <CustomFields security={security} />
      ) : (
        <Field label="Topic" hint="A name, or * for all.">
          <input name="TOPIC" required autocomplete="off" />
        </Field>
      )}
      {roles.includes('consumer') && (
        <Field label="Group" hint="Optional, but needed to join a consumer group.">
          <input name="GROUP" autocomplete="off" />
        </Field>
      )}
      {roles.includes('producer') && (
        <Field label="Transactional id" hint="Optional.">
          <input name="TRANSACTIONAL_ID" autocomplete="off" />
        </Field>
      )}
    </>
  );
}

function CustomFields({ security }: Props): JSX.Element {
  const [type, setType] = useState<ResourceType>('TOPIC');
  return (
    <>
      <Field label="Kind of resource">
        <select
          name="type"
          value={type}
          onChange={({ currentTarget }) => setType(currentTarget.value as ResourceType)}
        >
          <Options of={Object.keys(security.operations)} />
        </select>
      </Field>
      {type !== 'CLUSTER' && (
        <Field
          label="Resource name"
          hint="A name, or * for all. An exchange is the topic exchange:NAME."
        >
          <input name="name" required autocomplete="off" />
        </Field>
      )}
      <div class="row" role="group" aria-label="Operations">
        {security.operations[type].map((name) => (
          <Checkbox key={name} name="operations" value={name} label={name} />
        ))}
      </div>
    </>
  );
}

function rulesOf(form: FormData): AclRule[] {
  const common = {
    principal: `User:${textOf(form, 'user').replace(/^User:/, '')}`,
    host: textOf(form, 'host').trim() || '*',
    permissionType: form.has('isDenied') ? 'DENY' : 'ALLOW',
    patternType: form.has('isPrefixed') ? 'PREFIXED' : 'LITERAL',
  } as const;
  const roles = PRESETS[textOf(form, 'preset')] ?? [];
  if (roles.length > 0) {
    return (['TOPIC', 'GROUP', 'TRANSACTIONAL_ID'] as const)
      .map((type) => ({ ...common, resourceType: type, resourceName: textOf(form, type), roles }))
      .filter(({ resourceName }) => resourceName !== '');
  }
  const resourceType = textOf(form, 'type') as ResourceType;
  const operations = form.getAll('operations') as NonNullable<AclRule['operations']>;
  const rule = { ...common, resourceType, resourceName: textOf(form, 'name'), operations };
  if (resourceType !== 'CLUSTER') return [rule];
  return [{ ...rule, resourceName: 'kafka-cluster', patternType: 'LITERAL' }];
}
