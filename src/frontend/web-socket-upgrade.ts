/** Decides whether an HTTP request may become a WebSocket. `ws` checks the rest of RFC 6455. */
import { STATUS_CODES } from 'node:http';
import { printable } from '../base/printable.js';
import type { BrokerConfig } from '../config/config.js';
import type { Session } from '../service/session.js';
import { webSocketRefusal } from './origin-policy.js';

export type Upgrade = {
  /** By lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  readonly subprotocol: string | null;
};

export type Refusal = { readonly status: number; readonly reason: string };

type Server = {
  readonly config: BrokerConfig;
  readonly protocolName: string;
  readonly subprotocols: readonly string[];
};

const REQUEST_LINE = /^([A-Z]+) [!-~]+ HTTP\/1\.[01]$/;
const HEADER_LINE = /^([\w!#$%&'*+.^`|~-]+):([\t -~\x80-\xff]*)$/;

/** `head` ends before the empty line. */
export function parseUpgrade(head: string, session: Session, server: Server): Upgrade | Refusal {
  const [requestLine = '', ...lines] = head.split('\r\n');
  const method = REQUEST_LINE.exec(requestLine)?.[1];
  const headers = parseHeaders(lines);
  if (method === undefined || headers === null) {
    return { status: 400, reason: 'invalid HTTP/1.1 request' };
  }
  if (method !== 'GET' || headers['upgrade']?.toLowerCase() !== 'websocket') {
    const reason = `this port serves ${server.protocolName} over TCP and WebSocket, not HTTP`;
    return { status: 426, reason };
  }
  const { host = '', origin = headers['sec-websocket-origin'] } = headers;
  const refusal = webSocketRefusal(server.config, session.listener, host, origin);
  if (refusal !== null) return { status: 403, reason: printable(refusal) };
  const offered = headers['sec-websocket-protocol']?.split(',').map((name) => name.trim());
  const subprotocol = server.subprotocols.find((name) => offered?.includes(name)) ?? null;
  if (subprotocol !== null || offered === undefined) return { headers, subprotocol };
  return { status: 400, reason: `offer one of the subprotocols ${server.subprotocols.join(', ')}` };
}

export function refusalResponse({ status, reason }: Refusal): string {
  return [
    `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
    ...(status === 426 ? ['upgrade: websocket'] : []),
    'connection: close',
    'content-type: text/plain; charset=utf-8',
    'x-content-type-options: nosniff',
    `content-length: ${Buffer.byteLength(reason) + 1}`,
    '',
    `${reason}\n`,
  ].join('\r\n');
}

function parseHeaders(lines: readonly string[]): Record<string, string> | null {
  const headers: Record<string, string> = Object.create(null);
  for (const line of lines) {
    const [, name, value = ''] = HEADER_LINE.exec(line) ?? [];
    if (name === undefined) return null;
    const key = name.toLowerCase();
    headers[key] = key in headers ? `${headers[key]}, ${value.trim()}` : value.trim();
  }
  return headers;
}
