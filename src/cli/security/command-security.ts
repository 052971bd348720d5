/**
 * The TLS and SASL settings of this process. It runs one command with one identity, so they are set
 * once before the command starts, and every connection reads them here.
 */
import type { ClientSecurity } from '../../client/security.js';

let current: ClientSecurity = {};

export function commandSecurity(): ClientSecurity {
  return current;
}

export function setCommandSecurity(security: ClientSecurity): void {
  current = security;
}
