/** Reads the topic config cleanup.policy, a comma-separated list. */

export function hasCleanupPolicy(
  configs: Readonly<Record<string, string>>,
  policy: 'compact' | 'delete',
): boolean {
  return (configs['cleanup.policy'] ?? 'delete').split(',').some((name) => name.trim() === policy);
}
