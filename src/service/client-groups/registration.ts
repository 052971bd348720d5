/**
 * Keeps one thread's members of one group registered with its coordinator. One call is open at a
 * time: the whole list after a change, and otherwise a long poll, which also serves as heartbeat.
 */
import {
  type ClientMember,
  type ClientResult,
  type Cursor,
  type GroupOffset,
  memberBytes,
  type SyncCall,
} from '../../groups/client/client-calls.js';
import { POLL_MS } from '../../groups/client/limits.js';
import type { ErrorBoundary } from '../../observability/error-boundary.js';
import type { Backend } from '../backend.js';
import { type CoordinatorClient, ignoreFailure } from './coordinator-client.js';
import { BACKGROUND_MS, CALL_MS, REGISTER_MS } from './limits.js';

export type MembershipListener = {
  onMembersChanged(): void;
  onReset(offsets: readonly GroupOffset[]): void;
};

/** One Membership. */
export type LocalMember = {
  readonly connectionId: string;
  readonly boundary: ErrorBoundary;
  /** Null once it has begun to leave. */
  listener: MembershipListener | null;
};

/** What the registrations of a thread share. */
export type Source = {
  readonly sourceId: string;
  readonly clock: Backend['clock'];
  readonly coordinators: CoordinatorClient;
  /** Outlives a registration, so that the coordinator can order the calls of successive ones. */
  serial: number;
  bytes: number;
};

export class Registration {
  readonly #source: Source;
  readonly #groupId: string;
  readonly #onEnd: () => void;
  /** In the order of their last change. */
  readonly #members = new Map<LocalMember, ClientMember>();
  /** By connection. One that joins again has two members until the first has left. */
  readonly #latest = new Map<string, LocalMember>();
  #bytes = 0;
  #serial = 0;
  #isRegistered = false;
  #isRunning = false;
  #cursor: Cursor | null = null;
  #poll: AbortController | null = null;
  /** Resolves when the next list has been sent, successfully or not. */
  #sent: { readonly promise: Promise<void>; readonly resolve: () => void } | null = null;

  /** `onEnd` is called when the last member has left. */
  constructor(source: Source, groupId: string, onEnd: () => void) {
    this.#source = source;
    this.#groupId = groupId;
    this.#onEnd = onEnd;
  }

  get size(): number {
    return this.#members.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The client that joined through this connection. */
  clientOf(connectionId: string): string | null {
    const local = this.#latest.get(connectionId);
    return (local && this.#members.get(local)?.clientId) ?? null;
  }

  /** Adds, replaces or removes a member. Resolves when the coordinator knows, or after a while. */
  async set(local: LocalMember, member: ClientMember | null): Promise<void> {
    const source = this.#source;
    const old = this.#members.get(local);
    const growth = (member ? memberBytes(member) : 0) - (old ? memberBytes(old) : 0);
    this.#bytes += growth;
    source.bytes += growth;
    this.#members.delete(local);
    if (member !== null) {
      this.#members.set(local, member);
      this.#latest.set(local.connectionId, local);
    } else if (this.#latest.get(local.connectionId) === local) {
      this.#latest.delete(local.connectionId);
    }
    this.#serial = ++source.serial;
    this.#isRegistered = false;
    this.#sent ??= deferred();
    const { promise } = this.#sent;
    this.#poll?.abort();
    if (!this.#isRunning) this.#source.coordinators.tasks.watch(this.#run());
    const deadlineMs = source.clock.monotonicMs() + REGISTER_MS;
    await source.coordinators.within(deadlineMs, promise).catch(ignoreFailure);
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    // If the last, empty list does not arrive, the members lapse.
    while (this.#members.size > 0 || this.#sent !== null) {
      if (this.#isRegistered) await this.#awaitChange();
      else await this.#register();
    }
    this.#onEnd();
  }

  async #register(): Promise<void> {
    const { clock, coordinators } = this.#source;
    const sent = this.#sent;
    this.#sent = null;
    const byClient = new Map(Array.from(this.#members.values(), (it) => [it.clientId, it]));
    const call = this.#syncCall([...byClient.values()]);
    const startMs = clock.monotonicMs();
    const result = await coordinators
      .call(this.#groupId, () => call, { deadlineMs: startMs + CALL_MS })
      .catch(ignoreFailure);
    this.#isRegistered = result !== null && call.serial === this.#serial;
    sent?.resolve();
    if (result !== null) return this.#notify(result);
    // A refusal comes at once, and is unlikely to end soon.
    const pauseMs = startMs + BACKGROUND_MS - clock.monotonicMs();
    if (pauseMs > 0) await new Promise<void>((resolve) => clock.wake(pauseMs, resolve));
  }

  async #awaitChange(): Promise<void> {
    const { clock, coordinators } = this.#source;
    this.#poll = new AbortController();
    const to = { deadlineMs: clock.monotonicMs() + POLL_MS + CALL_MS, signal: this.#poll.signal };
    const call = this.#syncCall(null);
    const result = await coordinators.call(this.#groupId, () => call, to).catch(ignoreFailure);
    this.#poll = null;
    if (result?.kind === 'synced') this.#notify(result);
    else this.#isRegistered = false;
  }

  #syncCall(members: SyncCall['members']): SyncCall {
    const { sourceId } = this.#source;
    return { kind: 'sync', sourceId, serial: this.#serial, members, cursor: this.#cursor };
  }

  #notify(result: ClientResult): void {
    if (result.kind !== 'synced') return;
    const { cursor, resets } = result;
    const seen = this.#cursor;
    const hasChanged =
      cursor.instanceId !== seen?.instanceId || cursor.memberChanges !== seen.memberChanges;
    this.#cursor = cursor;
    if (!hasChanged && resets.length === 0) return;
    for (const local of [...this.#members.keys()]) {
      local.boundary.run(() => {
        if (resets.length > 0) local.listener?.onReset(resets);
        if (hasChanged) local.listener?.onMembersChanged();
      });
    }
  }
}

function deferred() {
  let resolve = (): void => {};
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}
