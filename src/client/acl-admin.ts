/** Lists, creates and deletes ACLs (KIP-140). Every function throws KafkaError. */
import { createAclsApi } from '../protocol/kafka/messages/create-acls.js';
import { deleteAclsApi } from '../protocol/kafka/messages/delete-acls.js';
import { describeAclsApi } from '../protocol/kafka/messages/describe-acls.js';
import type { AclBinding, AclFilter } from '../security/acl/acl-binding.js';
import { decodeBinding, encodeBinding, encodeFilter } from '../security/acl/acl-codes.js';
import { onController } from './admin.js';
import type { KafkaClient } from './client.js';
import { throwIfError } from './errors.js';

export async function listAcls(client: KafkaClient, filter: AclFilter): Promise<AclBinding[]> {
  const body = await client.any(describeAclsApi, encodeFilter(filter));
  throwIfError(body.errorCode, 'ACLs', body.errorMessage);
  return body.resources.flatMap(({ acls, ...resource }) =>
    acls.flatMap((acl) => decodeBinding({ ...resource, ...acl }) ?? []),
  );
}

export function createAcls(client: KafkaClient, bindings: readonly AclBinding[]): Promise<void> {
  const creations = bindings
    .map(encodeBinding)
    .map(({ patternType, ...fields }) => ({ ...fields, resourcePatternType: patternType }));
  return onController(client, createAclsApi, { creations }, null, ({ results }) => {
    const failed = results.filter(({ errorCode }) => errorCode !== 0);
    const context = `${failed.length} of ${bindings.length} ACLs were not added`;
    throwIfError(failed[0]?.errorCode ?? 0, context, failed[0]?.errorMessage);
  });
}

/** Returns the deleted ACLs. */
export async function deleteAcls(
  client: KafkaClient,
  filters: readonly AclFilter[],
): Promise<AclBinding[]> {
  const deleted: AclBinding[] = [];
  await onController(
    client,
    deleteAclsApi,
    { filters: filters.map(encodeFilter) },
    null,
    (body) => {
      for (const { errorCode, errorMessage, matchingAcls } of body.filterResults) {
        throwIfError(errorCode, 'ACLs', errorMessage);
        for (const acl of matchingAcls) {
          throwIfError(acl.errorCode, `ACL of ${acl.principal}`, acl.errorMessage);
          const binding = decodeBinding(acl);
          if (binding !== null) deleted.push(binding);
        }
      }
    },
  );
  return deleted;
}
