/**
 * The names of publish-subscribe topics and the patterns that match them (MQTT 5, section 4.7).
 * Levels are separated by `/`. `+` matches one level, and a final `#` any number, including none.
 * A wildcard in the first level does not match a name that starts with `$`. Pure.
 */
import { decodeName } from '../../base/decode-name.js';

/** The log that all these topics share. Also the name of a record without a key. */
export const PUBSUB_TOPIC = 'pubsub';
/** Takes its place in a cluster where a client's queue or topic has that name. */
export const SPARE_PUBSUB_TOPIC = 'lograft-pubsub';
export const NAME_BYTES_MAX = 65_535;
/** As in Mosquitto. Each level of a pattern costs a node in a trie. */
export const LEVELS_MAX = 201;

/** Why this is not a topic name, or null. */
export function nameError(name: string): string | null {
  return /[+#]/.test(name) ? 'a topic name must not contain + or #' : textError('name', name);
}

/** Why this is not a pattern, or null. */
export function patternError(pattern: string): string | null {
  if (/[^/][+#]|\+[^/]/.test(pattern)) return 'a wildcard must be a whole level of a topic pattern';
  if (/#./s.test(pattern)) return '# must be the end of a topic pattern';
  return textError('pattern', pattern);
}

/** Any key gives a valid name, because other protocols write to the log without these rules. */
export function nameOfKey(key: Uint8Array | null): string {
  if (key === null || key.length > NAME_BYTES_MAX) return PUBSUB_TOPIC;
  const text = decodeName(key, 0, key.length);
  if (nameError(text) === null) return text;
  const name = text.replace(/[+#\0]/g, '_');
  return nameError(name) === null ? name : PUBSUB_TOPIC;
}

export function hasWildcard(pattern: string): boolean {
  return /[+#]/.test(pattern);
}

/** The text that every matching name starts with. */
export function literalPrefix(pattern: string): string {
  return pattern.replace(/(\+|\/?#).*/s, '');
}

/** Both must be valid. Allocates nothing. */
export function matchesPattern(pattern: string, name: string): boolean {
  if (name[0] === '$' && pattern[0] !== '$') return false;
  let at = 0;
  for (let index = 0; index < pattern.length; index++) {
    const character = pattern[index];
    if (character === '#') return true;
    if (character === '+') {
      const end = name.indexOf('/', at);
      at = end < 0 ? name.length : end;
    } else if (character === name[at]) {
      at++;
    } else {
      return at === name.length && character === '/' && pattern[index + 1] === '#';
    }
  }
  return at === name.length;
}

function textError(kind: 'name' | 'pattern', text: string): string | null {
  if (text === '') return `a topic ${kind} must not be empty`;
  if (/[\0\p{Surrogate}]/u.test(text)) return `a topic ${kind} must be Unicode text without NUL`;
  if (text.length < LEVELS_MAX) return null;
  if (Buffer.byteLength(text) > NAME_BYTES_MAX) {
    return `a topic ${kind} may have at most ${NAME_BYTES_MAX} bytes`;
  }
  const isTooDeep = text.split('/', LEVELS_MAX + 1).length > LEVELS_MAX;
  return isTooDeep ? `a topic ${kind} may have at most ${LEVELS_MAX} levels` : null;
}
