/**
 * The opening of a connection.
 *
 *     server   start              tune                     open-ok
 *     client          start-ok           tune-ok   open
 */
import { LograftError } from '../../../base/errors.js';
import { AmqpError } from '../../../protocol/amqp/amqp-error.js';
import { decodeTable, encodeTable, type FieldTable } from '../../../protocol/amqp/field-table.js';
import type { Args, Method, MethodName } from '../../../protocol/amqp/methods.js';
import type { Login } from '../../../security/sasl/login.js';
import type { ShardService } from '../../../service/service.js';
import { serverProperties } from '../server-properties.js';
import { logIn, mechanismsOf } from './authentication.js';
import type { FrameOutput } from './frame-output.js';
import { CHANNELS_MAX, FRAME_BYTES_MAX, FRAME_BYTES_MIN, HEARTBEAT_SECONDS } from './limits.js';

/** How long a client waits for a node that is catching up with the cluster's metadata. */
const STARTUP_MS_MAX = 5_000;

type Tuning = Args<'connection.tune'>;

const PROPOSAL: Tuning = {
  channelMax: CHANNELS_MAX,
  frameMax: FRAME_BYTES_MAX,
  heartbeat: HEARTBEAT_SECONDS,
};

type Identity = {
  readonly login: Login;
  readonly mechanism: string;
  readonly clientProperties: FieldTable;
};

export type Negotiated = Identity &
  Tuning & { readonly service: ShardService; readonly vhost: string };

export class Handshake {
  readonly #output: FrameOutput;
  readonly #onLogin: () => void;
  #service: ShardService;
  #expected: MethodName = 'connection.start-ok';
  #identity: Identity | null = null;
  #tuning = PROPOSAL;

  constructor(service: ShardService, output: FrameOutput, onLogin: () => void) {
    this.#service = service;
    this.#output = output;
    this.#onLogin = onLogin;
  }

  start(): void {
    this.#output.method(0, 'connection.start', {
      versionMajor: 0,
      versionMinor: 9,
      serverProperties: serverProperties(this.#service.image().clusterId),
      mechanisms: Buffer.from(mechanismsOf(this.#service.session).join(' ')),
      locales: Buffer.from('en_US'),
    });
  }

  /** Resolves with null until the last step, whose open-ok is left to the caller. */
  async step({ name, args }: Method): Promise<Negotiated | null> {
    if (name !== this.#expected) {
      throw new AmqpError('COMMAND_INVALID', `expected '${this.#expected}', got '${name}'`);
    }
    if (name === 'connection.open') return this.#open(args.vhost);
    if (name === 'connection.start-ok') await this.#logIn(args);
    else if (name === 'connection.tune-ok') this.#tune(args);
    return null;
  }

  async #logIn({ mechanism, response, ...args }: Args<'connection.start-ok'>): Promise<void> {
    const service = this.#service;
    const login = await logIn(service, mechanism, response);
    // A copy, because the input buffer also holds the password.
    const clientProperties = decodeTable(encodeTable(args.clientProperties));
    this.#identity = { login, mechanism, clientProperties };
    this.#service = service.withPrincipal(service.session.principal ?? login.principal);
    this.#expected = 'connection.tune-ok';
    this.#onLogin();
    this.#output.method(0, 'connection.tune', PROPOSAL);
  }

  #tune({ channelMax, frameMax, heartbeat }: Tuning): void {
    this.#tuning = {
      frameMax: negotiate('frame_max', frameMax, FRAME_BYTES_MIN, FRAME_BYTES_MAX),
      channelMax: negotiate('channel_max', channelMax, 1, CHANNELS_MAX),
      heartbeat,
    };
    this.#expected = 'connection.open';
  }

  async #open(vhost: string): Promise<Negotiated> {
    const service = this.#service;
    const identity = this.#identity as Identity;
    await awaitMetadata(service);
    try {
      service.topology.requireVhost(vhost);
    } catch (error) {
      if (!(error instanceof LograftError)) throw error;
      const refused = `access to vhost '${vhost}' refused for user '${identity.login.user}'`;
      const isDenied = error.code === 'NOT_AUTHORIZED';
      throw new AmqpError('NOT_ALLOWED', isDenied ? refused : `vhost ${vhost} not found`);
    }
    return { ...identity, ...this.#tuning, service, vhost };
  }
}

/** Zero means that the client has no limit of its own. */
function negotiate(name: string, value: number, min: number, max: number): number {
  if (value === 0) return max;
  if (value >= min && value <= max) return value;
  const [relation, limit] =
    value < min ? ['lower than the minimum', min] : ['higher than the maximum', max];
  const detail = `negotiated ${name} = ${value} is ${relation} allowed value (${limit})`;
  throw new AmqpError('NOT_ALLOWED', detail);
}

/** With outdated metadata, existing queues would be missing and their messages unroutable. */
async function awaitMetadata(service: ShardService): Promise<void> {
  const deadlineMs = service.clock.monotonicMs() + STARTUP_MS_MAX;
  while (!service.isCurrent() || service.access.isLoading) {
    const leftMs = deadlineMs - service.clock.monotonicMs();
    if (leftMs <= 0) throw new AmqpError('CONNECTION_FORCED', 'this node is still starting');
    await new Promise<void>((resolve) => service.afterMetadataChange(leftMs, resolve));
  }
}
