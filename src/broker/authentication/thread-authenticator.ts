/** Builds the authenticator of one thread from the node's configuration. */
import type { TimerClock } from '../../base/clock.js';
import { printable } from '../../base/printable.js';
import type { BrokerConfig } from '../../config/config.js';
import type { ReportError } from '../../observability/contained-errors.js';
import { ErrorBoundary } from '../../observability/error-boundary.js';
import type { Logger } from '../../observability/logger.js';
import { rateLimitedWarning } from '../../observability/rate-limited-warning.js';
import { LOGIN_RESULTS, type ShardCounters } from '../../observability/shard-counters.js';
import { Authenticator } from '../../security/sasl/authenticator.js';
import { type LoginResult, unavailable } from '../../security/sasl/login.js';
import { readKeySet } from './key-set-source.js';
import type { NodeUsers } from './node-users.js';

type Options = {
  readonly config: BrokerConfig;
  readonly clock: TimerClock;
  readonly logger: Logger;
  readonly counters: ShardCounters;
  readonly reportError: ReportError;
};

export function threadAuthenticator(options: Options, users: NodeUsers): Authenticator {
  const { config, clock, logger, counters } = options;
  // Limited separately, so that idle connections do not hide guessed passwords.
  const warnings = {
    failure: rateLimitedWarning(logger, clock, 'authentication failed'),
    unavailable: rateLimitedWarning(logger, clock, 'authentication unavailable'),
    timeout: rateLimitedWarning(logger, clock, 'unauthenticated connection closed'),
  };
  const verifier = loadJwtVerifier(options);
  return new Authenticator({
    clock: new ErrorBoundary(options).clock,
    reportError: options.reportError,
    failureDelayMs: config.cluster.settings['connection.failed.authentication.delay.ms'],
    users: () => users.table(),
    verifyToken: async (token): Promise<LoginResult> =>
      (await verifier)?.verify(token) ?? unavailable('this node cannot verify tokens'),
    record: ({ listener, peer }, event) => {
      counters.add('logins', LOGIN_RESULTS.indexOf(event.kind));
      if (event.kind === 'success') return;
      const user = event.kind === 'timeout' ? undefined : event.user && printable(event.user);
      warnings[event.kind]({
        listener: listener.name,
        client: peer.host,
        user,
        reason: event.reason,
      });
    },
  });
}

/** Loads only if configured, and then at startup: an upgrade replaces a running node's files. */
async function loadJwtVerifier({ config, clock, logger }: Options) {
  const { oauth } = config.cluster.security;
  if (oauth === null) return null;
  const { JwtVerifier } = await import('../../security/sasl/jwt-verifier.js');
  const url = new URL(oauth.jwksUrl);
  return new JwtVerifier({ oauth, clock, logger, readKeySet: () => readKeySet(url) });
}
