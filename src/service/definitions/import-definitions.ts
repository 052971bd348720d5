/**
 * Merges RabbitMQ's definitions into the cluster. It deletes nothing and is not atomic: repeating
 * an interrupted import completes it.
 */
import type { Service } from '../service.js';
import { importUsers } from './import-users.js';
import { parseDefinitions } from './parse-definitions.js';
import type { ImportReport } from './report.js';
import { TopologyImport } from './topology-import.js';

/** Rejects with AccessDenied, or with LograftError INVALID_REQUEST or TIMED_OUT. */
export async function importDefinitions(
  service: Service,
  document: unknown,
  { vhost, isDryRun }: { readonly vhost: string | undefined; readonly isDryRun: boolean },
): Promise<ImportReport> {
  service.access.require('ALTER', 'CLUSTER');
  const definitions = parseDefinitions(document, vhost);
  const topology = new TopologyImport(service, isDryRun);
  const items = [
    ...(await topology.run(definitions)),
    ...(await importUsers({ service, definitions, image: topology.image(), isDryRun })),
    ...definitions.unsupported,
  ];
  return { isDryRun, isComplete: items.every(({ notes }) => notes.length === 0), items };
}
