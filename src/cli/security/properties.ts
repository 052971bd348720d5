/** Parses the syntax of Java properties files. Pure. */

export type Property = {
  readonly key: string;
  /** Trimmed, as Kafka's clients do. */
  readonly value: string;
  /** The value with its backslashes, as librdkafka's tools read it. */
  readonly rawValue: string;
  /** Counted from 1. */
  readonly line: number;
};

const ENTRY = /^([^\s=:]*)\s*[=:]?(.*)$/s;
const ESCAPES: Readonly<Record<string, string>> = { t: '\t', n: '\n', r: '\r', f: '\f' };

/** `text` has LF line endings. */
export function parseProperties(text: string): Property[] {
  const lines = text.split('\n').map((line) => line.trim());
  const properties: Property[] = [];
  for (let next = 0; next < lines.length; ) {
    let part = lines[next++] as string;
    if (/^([#!]|$)/.test(part)) continue;
    const line = next;
    let entry = '';
    while (isContinued(part)) {
      entry += part.slice(0, -1);
      part = lines[next++] ?? '';
    }
    const [, key = '', rest = ''] = ENTRY.exec(entry + part) ?? [];
    properties.push({ key, value: unescapeJava(rest).trim(), rawValue: rest.trim(), line });
  }
  return properties;
}

export function unescapeJava(text: string): string {
  return text.replaceAll(/\\(u[\da-fA-F]{4}|.)/g, (_, escaped: string) =>
    escaped.length > 1
      ? String.fromCharCode(Number.parseInt(escaped.slice(1), 16))
      : (ESCAPES[escaped] ?? escaped),
  );
}

function isContinued(line: string): boolean {
  return line.replaceAll('\\\\', '').endsWith('\\');
}
