/**
 * This broker's lifecycle: registers the process with the controller and sends heartbeats with its
 * progress. Driven by ticks; urgent heartbeats are sent from a microtask. Main thread.
 */
import type { Clock } from '../base/clock.js';
import { LograftError } from '../base/errors.js';
import type { VoterId } from '../base/partition-key.js';
import { LEADER_NONE, type MonotonicMs, type NodeId, type Offset } from '../base/units.js';
import type { Logger } from '../observability/logger.js';
import { DEFAULT_LISTENER, needsListeners } from './image/endpoints.js';
import type { ClusterImage } from './image/image.js';
import { FEATURE_LEVEL_LISTENERS } from './image/records.js';
import { REGISTRATION_RETRY_MS, UNADMITTED_RETRY_MS } from './limits.js';
import type { HeartbeatMessage } from './messages.js';
import type { ControlResult, RegisterBrokerOp } from './operations.js';

/**
 * - `pending`: this process is not in the image yet.
 * - `registered`: it is, so the image is newer than any local partition directory.
 * - `stranger`: not admitted. The node id belongs to another directory until that is replaced.
 */
export type Registration = 'pending' | 'registered' | 'stranger';

export type RegistrationResult = ControlResult<'registerBroker'> | LograftError;

export type MembershipOptions = {
  readonly self: VoterId;
  readonly broker: Omit<RegisterBrokerOp, 'kind' | 'nodeId' | 'directoryId'>;
  readonly heartbeatIntervalMs: number;
  readonly featureLevelMax: number;
  readonly clock: Clock;
  readonly controllerId: () => NodeId;
  readonly appliedOffset: () => Offset;
  readonly register: (op: RegisterBrokerOp, done: (result: RegistrationResult) => void) => void;
  /** Returns false if the heartbeat was not sent. */
  readonly sendHeartbeat: (to: NodeId, message: HeartbeatMessage) => boolean;
  readonly onState: () => void;
  /** Schedules a microtask. */
  readonly soon: (run: () => void) => void;
  readonly logger: Logger;
};

export class Membership {
  readonly #options: MembershipOptions;
  #registration: Registration = 'pending';
  #isRegistering = false;
  #featureLevel = 0;
  /** The process registered before its image had the feature level, so it registers again. */
  #needsListeners = false;
  /** It stays fenced while the clients of its named listeners could not find it. */
  #mustStayFenced = false;
  #registerAtMs: MonotonicMs = -Infinity;
  #heartbeatAtMs: MonotonicMs = -Infinity;
  #isReady = false;
  #reconciledOffset: Offset = 0;
  #isTickScheduled = false;

  constructor(options: MembershipOptions) {
    this.#options = options;
  }

  get registration(): Registration {
    return this.#registration;
  }

  setReady(isReady: boolean): void {
    this.#isReady = isReady;
    this.heartbeatSoon();
    this.#maybeHeartbeat(this.#options.clock.monotonicMs());
  }

  setReconciled(offset: Offset): void {
    this.#reconciledOffset = Math.max(this.#reconciledOffset, offset);
  }

  /**
   * Sends a heartbeat without waiting for the interval, after a change of state or of controller.
   */
  heartbeatSoon(): void {
    this.#heartbeatAtMs = -Infinity;
    if (this.#isTickScheduled) return;
    this.#isTickScheduled = true;
    this.#options.soon(() => {
      this.#isTickScheduled = false;
      this.tick(this.#options.clock.monotonicMs());
    });
  }

  onImage(image: ClusterImage): void {
    const { self, broker } = this.#options;
    const known = image.brokers.get(self.nodeId);
    const isOurs =
      known?.directoryId === self.directoryId && known.incarnation === broker.incarnation;
    this.#featureLevel = image.featureLevel;
    const needed = isOurs && broker.listeners !== undefined && needsListeners(image, self.nodeId);
    this.#mustStayFenced = needed && known.isFenced && this.#hasNamedListeners();
    if (needed !== this.#needsListeners) {
      this.#needsListeners = needed;
      this.#registerAtMs = -Infinity;
      this.heartbeatSoon();
    }
    if (isOurs === (this.#registration === 'registered')) return;
    this.#registration = isOurs ? 'registered' : 'pending';
    if (isOurs && image.featureLevel < FEATURE_LEVEL_LISTENERS && this.#hasNamedListeners()) {
      const message = 'only the listener "kafka" is advertised until all nodes are upgraded';
      this.#options.logger.warn({ featureLevel: image.featureLevel }, message);
    }
    this.heartbeatSoon();
    this.#options.onState();
  }

  tick(nowMs: MonotonicMs): void {
    this.#maybeRegister(nowMs);
    this.#maybeHeartbeat(nowMs);
  }

  #hasNamedListeners(): boolean {
    const { listeners = [] } = this.#options.broker;
    return listeners.some(
      ({ name, protocol }) => protocol === 'kafka' && name !== DEFAULT_LISTENER,
    );
  }

  #maybeRegister(nowMs: MonotonicMs): void {
    const { self, broker, controllerId, register } = this.#options;
    if (this.#registration === 'registered' && !this.#needsListeners) return;
    if (this.#isRegistering || controllerId() === LEADER_NONE) return;
    const isStranger = this.#registration === 'stranger';
    const pauseMs = isStranger ? UNADMITTED_RETRY_MS : REGISTRATION_RETRY_MS;
    if (nowMs - this.#registerAtMs < pauseMs) return;
    this.#registerAtMs = nowMs;
    this.#isRegistering = true;
    const { listeners: _listeners, ...basic } = broker;
    const fields = this.#featureLevel >= FEATURE_LEVEL_LISTENERS ? broker : basic;
    register({ kind: 'registerBroker', ...self, ...fields }, (result) => {
      this.#isRegistering = false;
      if (!(result instanceof LograftError)) {
        if (result.value.isStranger) this.#onNotAdmitted(result.value.message);
      } else if (result.code !== 'CLOSED') {
        const { code, message } = result;
        this.#options.logger.warn({ code, reason: message }, 'not registered yet');
      }
    });
  }

  #onNotAdmitted(reason: string | null): void {
    if (this.#registration !== 'pending') return;
    this.#registration = 'stranger';
    this.#options.logger.error(
      { reason },
      'node not admitted: its id belongs to another directory',
    );
    this.#options.onState();
  }

  #maybeHeartbeat(nowMs: MonotonicMs): void {
    const { self, broker, heartbeatIntervalMs, featureLevelMax } = this.#options;
    const to = this.#options.controllerId();
    if (this.#registration !== 'registered' || to === LEADER_NONE) return;
    if (nowMs - this.#heartbeatAtMs < heartbeatIntervalMs) return;
    const isSent = this.#options.sendHeartbeat(to, {
      kind: 'heartbeat',
      ...self,
      incarnation: broker.incarnation,
      appliedOffset: this.#options.appliedOffset(),
      reconciledOffset: this.#reconciledOffset,
      isReady: this.#isReady && !this.#mustStayFenced,
      featureLevelMax,
    });
    if (isSent) this.#heartbeatAtMs = nowMs;
  }
}
