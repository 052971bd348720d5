/** The result of an import: one item for every entry of the definitions. */

/**
 * `skipped`: lograft cannot represent the entry. `failed`: the entry conflicts with the cluster, or
 * the cluster refused it.
 */
export const IMPORT_STATUSES = ['created', 'updated', 'unchanged', 'skipped', 'failed'] as const;

export type ImportItem = {
  /** The section of the definitions, such as `queues`. */
  readonly section: string;
  readonly vhost: string | null;
  readonly name: string;
  readonly status: (typeof IMPORT_STATUSES)[number];
  /** What was not carried over, and why. */
  readonly notes: readonly string[];
};

export type ImportOutcome = Pick<ImportItem, 'status' | 'notes'>;

export type ImportReport = {
  readonly isDryRun: boolean;
  /** No item has a note. */
  readonly isComplete: boolean;
  readonly items: readonly ImportItem[];
};

export function skipped(reason: string): ImportOutcome {
  return { status: 'skipped', notes: [reason] };
}
