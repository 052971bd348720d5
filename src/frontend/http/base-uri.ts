/**
 * The URL under which a client reached this node, for links in the response. A port mapping keeps
 * it in Host; a reverse proxy reports it in Forwarded (RFC 7239) or X-Forwarded-*. These headers
 * affect only the response to their sender, and malformed values are ignored. Pure.
 */
import type { IncomingHttpHeaders } from 'node:http';

const AUTHORITY = /^([\w.~-]{1,255}|\[[\da-f:.]{2,45}\])(:\d{1,5})?$/i;
const PREFIX = /^(\/[\w.~%-]+)*\/?$/;
const PREFIX_CHARS_MAX = 255;

/**
 * Has no trailing slash. `fallback` is the listener's own URL. It supplies the default scheme, and
 * serves requests without a usable host (HTTP/1.0).
 */
export function baseUriOf(headers: IncomingHttpHeaders, fallback: string): string {
  const hosts = [forwarded(headers, 'host'), headers.host ?? ''];
  const host = hosts.find((one) => AUTHORITY.test(one) && URL.canParse(`http://${one}`));
  if (host === undefined) return fallback;
  const proto = forwarded(headers, 'proto').toLowerCase();
  const scheme = /^https?$/.test(proto) ? proto : fallback.split(':', 1)[0];
  const url = new URL(`${scheme}://${host}`);
  // A port in the host wins: the proxy's own port may be mapped, too.
  if (!/:\d+$/.test(host)) url.port = firstOf(headers['x-forwarded-port']);
  return `${url.origin}${pathPrefixOf(headers)}`;
}

/** The path that a reverse proxy stripped from the request, or ''. */
export function pathPrefixOf(headers: IncomingHttpHeaders): string {
  const prefix = firstOf(headers['x-forwarded-prefix']);
  const hasPrefix = prefix.length <= PREFIX_CHARS_MAX && PREFIX.test(prefix);
  return hasPrefix ? prefix.replace(/\/$/, '') : '';
}

function forwarded(headers: IncomingHttpHeaders, name: 'host' | 'proto'): string {
  for (const pair of firstOf(headers.forwarded).split(';')) {
    const [key, value = ''] = pair.trim().split('=');
    if (key?.toLowerCase() === name) return value.replace(/^"(.*)"$/, '$1');
  }
  return firstOf(headers[`x-forwarded-${name}`]);
}

/** Each proxy appends an element, so the first is closest to the client. */
function firstOf(list: string | string[] = ''): string {
  return (String(list).split(',', 1)[0] ?? '').trim();
}
