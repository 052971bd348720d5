/**
 * Half messages for one session, on any thread. Every call needs WRITE on the transactional id that
 * has the producer group's name, and on the message's topic. Calls reject with AccessDenied,
 * HalfMessageError, or LograftError INVALID_REQUEST or TIMED_OUT, and are safe to repeat.
 */
import { printable } from '../../base/printable.js';
import type {
  Decision,
  HalfCall,
  HalfResponse,
  HalfStatus,
} from '../../delivery/half/half-calls.js';
import { decodeBody } from '../../delivery/half/half-records.js';
import {
  HALF_DURATION_MS_MAX,
  HALF_NAME_BYTES_MAX,
  POLL_MESSAGES_MAX,
} from '../../delivery/half/limits.js';
import type { Access } from '../access/access.js';
import type { Backend } from '../backend.js';
import type { SessionQuota } from '../quota/session-quota.js';
import type { Session } from '../session.js';
import { callHalfCoordinator } from './half-client.js';
import {
  type Check,
  type CheckOptions,
  HalfMessageError,
  type HalfRef,
  type NewHalfMessage,
} from './half-types.js';
import { checkRange, prepareCall } from './prepare-call.js';

type Client = { readonly session: Session; readonly access: Access; readonly quota: SessionQuota };

export class HalfMessages {
  readonly #backend: Backend;
  readonly #client: Client;

  constructor(backend: Backend, client: Client) {
    this.#backend = backend;
    this.#client = client;
  }

  /** Stores the message without publishing it. A repeat returns its current status. */
  async prepare({ group, id }: HalfRef, message: NewHalfMessage): Promise<HalfStatus> {
    this.#authorize(group);
    this.#client.access.require('WRITE', 'TOPIC', message.topic);
    const call = prepareCall(this.#backend, id, message);
    this.#client.quota.charge('produce', call.body.length);
    return this.#status(group, call);
  }

  /** The status has the first decision, which may be a different one. */
  decide({ group, id }: HalfRef, decision: Decision): Promise<HalfStatus> {
    return this.#status(group, { kind: 'decide', id, decision });
  }

  describe({ group, id }: HalfRef): Promise<HalfStatus> {
    return this.#status(group, { kind: 'describe', id });
  }

  /** Waits for undecided messages whose check is due. The caller answers with {@link decide}. */
  async checks(group: string, { countMax, waitMs, signal }: CheckOptions): Promise<Check[]> {
    checkRange('the number of checks', countMax, 1, POLL_MESSAGES_MAX);
    checkRange('the wait in ms', waitMs, 0, HALF_DURATION_MS_MAX);
    const response = await this.#call(group, { kind: 'poll', countMax, waitMs }, signal);
    if (response.kind !== 'checks') {
      throw new HalfMessageError('full', 'too many producers are waiting for checks');
    }
    // The permission may have been revoked during the wait.
    this.#authorize(group);
    return response.checks.map(({ body, ...check }) => {
      this.#client.quota.charge('fetch', body.length);
      return { ...check, record: decodeBody(body) };
    });
  }

  async #status(group: string, call: Extract<HalfCall, { id: string }>): Promise<HalfStatus> {
    checkName('the id', call.id);
    const response = await this.#call(group, call);
    if (response.kind === 'status') return response.status;
    const owner = `producer group ${printable(group)}`;
    const name = `half message with the id ${printable(call.id)}`;
    switch (response.kind) {
      case 'conflict':
        throw new HalfMessageError('conflict', `${owner} has a different ${name}`);
      case 'full':
        throw new HalfMessageError(
          'full',
          'too many half messages are undecided or unpublished, ' +
            'or too few replicas have free disk space',
        );
      default:
        throw new HalfMessageError('unknown', `${owner} has no ${name}`);
    }
  }

  #call(group: string, call: HalfCall, signal?: AbortSignal): Promise<HalfResponse> {
    this.#authorize(group);
    checkName('the producer group', group);
    const { principal, peer } = this.#client.session;
    const requester = { principal: principal ?? '', host: peer.host };
    return callHalfCoordinator(this.#backend, { group, requester, call }, signal);
  }

  #authorize(group: string): void {
    this.#client.access.require('WRITE', 'TRANSACTIONAL_ID', group);
  }
}

function checkName(what: string, name: string): void {
  checkRange(`the length of ${what} in bytes`, Buffer.byteLength(name), 1, HALF_NAME_BYTES_MAX);
}
