/** Gates the operations on users, ACLs and quotas by feature level, and dispatches them. Pure. */
import type { ClusterImage } from '../../image/image.js';
import { FEATURE_LEVEL_SECURITY } from '../../image/records.js';
import type { ControlResults, Refusal } from '../../operations.js';
import type { SecurityOp } from '../../security-operations.js';
import type { Draft } from '../draft.js';
import { decideCreateAcls, decideDeleteAcls } from './decide-acls.js';
import { decideQuotas } from './decide-quotas.js';
import { decideInitialUsers, decideUsers, type UserContext } from './decide-users.js';

type Result = ControlResults[SecurityOp['kind']];

export function decideSecurity(draft: Draft, op: SecurityOp, context: UserContext): Result {
  const refused = refuseBeforeUpgrade(draft.image, op);
  if (refused !== null) return refused;
  switch (op.kind) {
    case 'alterUsers':
      return decideUsers(draft, op.changes, context);
    case 'storeInitialUsers':
      return decideInitialUsers(draft, op.users, context);
    case 'createAcls':
      return decideCreateAcls(draft, op.bindings);
    case 'deleteAcls':
      return decideDeleteAcls(draft, op.filters);
    case 'alterQuotas':
      return decideQuotas(draft, op.entries);
  }
}

/** A result that refuses every item; null once all nodes can read the records. */
export function refuseBeforeUpgrade({ featureLevel }: ClusterImage, op: SecurityOp): Result | null {
  if (featureLevel >= FEATURE_LEVEL_SECURITY) return null;
  const refusal: Refusal = {
    error: 'UNSUPPORTED_VERSION',
    message:
      `Users, ACLs and quotas need feature level ${FEATURE_LEVEL_SECURITY}, and the cluster is ` +
      `at ${featureLevel}. Upgrade all nodes first.`,
  };
  switch (op.kind) {
    case 'alterUsers':
      return [...new Set(op.changes.map(({ name }) => name))].map((name) => ({ ...refusal, name }));
    case 'storeInitialUsers':
      return op.users.map(({ name }) => ({ ...refusal, name }));
    case 'createAcls':
      return op.bindings.map(() => refusal);
    case 'deleteAcls':
      return op.filters.map(() => ({ ...refusal, deleted: [] }));
    case 'alterQuotas':
      return op.entries.map(() => refusal);
  }
}
