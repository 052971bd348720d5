/** The responses of the session routes. Types only: the console imports them. */

export type NodeEndpoint = { readonly nodeId: number; readonly url: string };

export type Endpoints = {
  /** The node that responded. */
  readonly nodeId: number;
  readonly nodes: readonly NodeEndpoint[];
  /** What this listener accepts. */
  readonly authentication: readonly ('basic' | 'bearer' | 'certificate')[];
  /** Requests on this connection need an Authorization header. */
  readonly needsLogin: boolean;
};

export type Identity = {
  readonly principal: string;
  readonly hasAuthorization: boolean;
  /** A super user, or authorization is off. */
  readonly isUnrestricted: boolean;
};
