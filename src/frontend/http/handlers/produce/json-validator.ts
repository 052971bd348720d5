/**
 * Checks JSON syntax (RFC 8259) across chunks of text without building values or buffering tokens,
 * for documents too large for JSON.parse. Pure.
 */

const DEPTH_MAX = 65_536;
/** Longer than any number or literal once its runs of digits are shortened. */
const TOKEN_CHARS_MAX = 16;
const TOKEN = /^(true|false|null|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;
const ESCAPE = /^(["\\/bfnrt]|u[\da-fA-F]{4})$/;
const PARTIAL_ESCAPE = /^u[\da-fA-F]{0,3}$/;
const WHITESPACE = ' \t\r\n';
const TOKEN_ENDS = `,]}${WHITESPACE}`;

export class JsonValidator {
  /** What may follow the current string or token. */
  #expected: 'value' | 'key' | 'colon' | 'separator' = 'value';
  #inside: 'string' | 'escape' | 'token' | null = null;
  /** The number, literal or escape sequence so far. */
  #token = '';
  #isContainerEmpty = false;
  readonly #closers: string[] = [];

  /** False if the text so far cannot begin a document; the validator is then unusable. */
  push(text: string): boolean {
    for (let i = 0; i < text.length; i++) if (!this.#step(text.charAt(i))) return false;
    return true;
  }

  /** Whether the text was one complete document. */
  end(): boolean {
    if (!this.#step(' ') || this.#inside !== null) return false;
    return this.#expected === 'separator' && this.#closers.length === 0;
  }

  #step(char: string): boolean {
    switch (this.#inside) {
      case 'string':
        if (char === '"') this.#inside = null;
        else if (char === '\\') this.#enter('escape', '');
        return char.charCodeAt(0) >= 0x20;
      case 'escape':
        this.#token += char;
        if (PARTIAL_ESCAPE.test(this.#token)) return true;
        this.#inside = 'string';
        return ESCAPE.test(this.#token);
      case 'token':
        return this.#stepToken(char);
      default:
        return WHITESPACE.includes(char) || this.#stepStructure(char);
    }
  }

  #stepToken(char: string): boolean {
    if (TOKEN_ENDS.includes(char)) {
      this.#inside = null;
      return TOKEN.test(this.#token) && this.#step(char);
    }
    this.#token += char;
    if (this.#token.length > TOKEN_CHARS_MAX) this.#token = this.#token.replace(/(\d\d)\d+/g, '$1');
    return this.#token.length <= TOKEN_CHARS_MAX;
  }

  #stepStructure(char: string): boolean {
    const expected = this.#expected;
    const mayClose = this.#isContainerEmpty || expected === 'separator';
    this.#isContainerEmpty = false;
    this.#expected = 'separator';
    if (char === ']' || char === '}') return mayClose && this.#closers.pop() === char;
    switch (expected) {
      case 'key':
        this.#expected = 'colon';
        this.#inside = 'string';
        return char === '"';
      case 'colon':
        this.#expected = 'value';
        return char === ':';
      case 'separator':
        this.#expected = this.#closers.at(-1) === '}' ? 'key' : 'value';
        return char === ',' && this.#closers.length > 0;
      default:
        return this.#beginValue(char);
    }
  }

  #beginValue(char: string): boolean {
    if (char !== '[' && char !== '{') {
      this.#enter(char === '"' ? 'string' : 'token', char);
      return true;
    }
    this.#expected = char === '[' ? 'value' : 'key';
    this.#isContainerEmpty = true;
    return this.#closers.push(char === '[' ? ']' : '}') <= DEPTH_MAX;
  }

  #enter(inside: 'string' | 'escape' | 'token', token: string): void {
    this.#inside = inside;
    this.#token = token;
  }
}
