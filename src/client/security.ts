/** How a client secures its connections. These values hold secrets, so never print them. */
import type { ScramMechanism } from '../security/sasl/scram.js';

/** PEM text. Without `ca`, Node's default roots are trusted. The host name is always checked. */
export type ClientTls = { readonly ca?: string; readonly cert?: string; readonly key?: string };

export type ClientSasl =
  | {
      readonly mechanism: 'PLAIN' | ScramMechanism;
      readonly username: string;
      readonly password: string;
    }
  | {
      readonly mechanism: 'OAUTHBEARER';
      /** Called for every login, so that a renewed token is picked up. */
      readonly token: () => string;
    };

export type ClientSecurity = {
  readonly tls?: ClientTls | undefined;
  readonly sasl?: ClientSasl | undefined;
};
