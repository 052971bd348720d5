/** Encodes RFC 9457 problem documents, extended by a stable `code`. */
import { STATUS_CODES } from 'node:http';

export const PROBLEM_TYPE = 'application/problem+json';
/** Retry-After of every 503, which is enough for a typical election. */
export const RETRY_AFTER_S = '1';

/** `details` become extension members of the document. */
export function problemText(
  status: number,
  code: string,
  detail: string,
  details: Readonly<Record<string, unknown>>,
): string {
  const title = STATUS_CODES[status] ?? 'Error';
  return `${JSON.stringify({ type: 'about:blank', title, status, code, detail, ...details })}\n`;
}
