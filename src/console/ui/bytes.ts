/** Converts the bytes of a key, value or header between the API's encodings and readable text. */

const HEX_ROW_BYTES = 16;
/** Deeper levels get no further indentation, which would grow quadratically. */
const INDENT_LEVELS_MAX = 32;
const JSON_TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s{}[\],:"]+/g;

/** The bytes of a string from the API, whose encoding is `base64` or else UTF-8. */
export function decodeBytes(text: string, encoding?: string): Uint8Array {
  if (encoding !== 'base64') return new TextEncoder().encode(text);
  return Uint8Array.from(atob(text), (char) => char.charCodeAt(0));
}

export function toBase64(bytes: Uint8Array): string {
  return btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));
}

/** Null if the bytes are not UTF-8. A character that is cut off at the end is dropped. */
export function toText(bytes: Uint8Array, isTruncated = false): string | null {
  try {
    const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });
    return decoder.decode(bytes, { stream: isTruncated });
  } catch {
    return null;
  }
}

/** Null if the text is not JSON. Works on tokens, so that numbers keep every digit. */
export function indentJson(text: string): string | null {
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  let depth = 0;
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, INDENT_LEVELS_MAX))}`;
  const parts = (text.match(JSON_TOKEN) ?? []).map((token) => {
    if (token === '{' || token === '[') depth += 1;
    if (token === '}' || token === ']') {
      depth -= 1;
      return `${newLine()}${token}`;
    }
    if (token === '{' || token === '[' || token === ',') return `${token}${newLine()}`;
    return token === ':' ? ': ' : token;
  });
  return parts.join('');
}

export function toHex(bytes: Uint8Array): string {
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, '0')).join(' ');
}

/** Rows of position, hex and ASCII. */
export function hexDump(bytes: Uint8Array): string {
  const rows: string[] = [];
  for (let start = 0; start < bytes.length; start += HEX_ROW_BYTES) {
    const row = bytes.subarray(start, start + HEX_ROW_BYTES);
    const ascii = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
    const position = start.toString(16).padStart(6, '0');
    rows.push(`${position}  ${toHex(row).padEnd(3 * HEX_ROW_BYTES)} ${ascii}`);
  }
  return rows.join('\n');
}
