/**
 * One client's incoming messages. Each is acknowledged once a quorum has it, in the order of the
 * packets. A refusal that no acknowledgement can carry closes the connection, and so does an
 * unknown outcome: the client then repeats its messages in their order.
 *
 * No message is stored before the wills of the client's earlier connections.
 *
 * QoS 2 is an atomic commit whose id the session stores for the packet id. A repeat on any node
 * finds that id committed, until PUBREL releases it.
 */
import type { RecordHeader } from '../../records/record-writer.js';
import type { AtomicSend } from '../../service/atomic/atomic-types.js';
import type { Publication } from '../../service/pubsub/pubsub-types.js';
import { ResponseQueue } from '../response-queue.js';
import type { Client } from './client.js';
import type { AckType, Publish } from './codec/packets.js';
import { MqttError, protocolError } from './codec/reasons.js';
import { errorOf, isRefusal } from './errors.js';
import { PACKET_OVERHEAD_BYTES, PENDING_BYTES_MAX, TOPIC_ALIASES_MAX } from './limits.js';
import { headersOf, queueRecordOf } from './record-mapping.js';
import { checkNames, isQueue, queueOf } from './topic-names.js';

const ACK_OF_QOS = [null, 'PUBACK', 'PUBREC'] as const;

type Outcome = {
  readonly ack: AckType | null;
  readonly packetId: number;
  readonly bytes: number;
  readonly error: unknown;
};

type Done = (error: unknown) => void;

export class Publisher {
  readonly #client: Client;
  readonly #responses = new ResponseQueue<Outcome>((outcome) => this.#respond(outcome));
  readonly #aliases: string[] = [];
  /** The QoS 2 messages that are being stored, by packet id. These never reject. */
  #commits: Map<number, Promise<void>> | null = null;
  #lastCommit: Promise<void> | null = null;
  #idleWaiters: (() => void)[] | null = null;
  #pendingBytes = 0;
  #mayCommit = true;
  #isStopped = false;

  constructor(client: Client) {
    this.#client = client;
  }

  get isFull(): boolean {
    return this.#pendingBytes >= PENDING_BYTES_MAX;
  }

  /** Whether a pending message still needs the session. */
  get isCommitting(): boolean {
    return (this.#commits?.size ?? 0) > 0;
  }

  /** Throws MqttError for a violation of the protocol. */
  publish(packet: Publish, packetBytes: number): void {
    const { qos, packetId, payload, isRetain } = packet;
    const name = this.#resolveAlias(packet);
    checkNames(name, packet.properties);
    const done = this.#reserve(ACK_OF_QOS[qos], packetId, packetBytes);
    try {
      const { session } = this.#client;
      const own = headersOf(packet);
      const added = session.headers(qos, isRetain);
      const headers = own.length === 0 ? added : [...own, ...added];
      if (qos === 2) return this.#publishOnce(name, packet, headers, done);
      const publication = { name, value: payload, headers, isRetained: isRetain };
      const earlierWills = session.earlierWills();
      if (earlierWills === null) return this.#send(publication, done);
      const send = (): void => {
        this.#requireRunning();
        this.#send(publication, done);
      };
      earlierWills.then(send).catch(done);
    } catch (error) {
      done(error);
    }
  }

  /**
   * PUBREL. An unknown id is a repeat after a reconnect, and succeeds as in Mosquitto. With reason
   * code 0x92, mqtt.js would report a delivered message as failed.
   */
  release(packetId: number): void {
    const done = this.#reserve('PUBCOMP', packetId, 0);
    this.#client.service.boundary.watch(
      Promise.resolve(this.#commits?.get(packetId))
        .then(() => this.#client.session.release(packetId))
        .then(() => done(null), done),
    );
  }

  /** Resolves once every packet so far has its response, or none will get one. */
  async whenIdle(): Promise<void> {
    if (this.#responses.size === 0 || this.#isStopped) return;
    await new Promise<void>((resolve) => {
      this.#idleWaiters ??= [];
      this.#idleWaiters.push(resolve);
    });
  }

  /** Starts no more commits, and sends no more acknowledgements. */
  stop(): void {
    this.#mayCommit = false;
    this.#isStopped = true;
    this.#notifyIdle();
  }

  #resolveAlias({ topic, properties: { topicAlias } }: Publish): string {
    if (topicAlias === undefined) {
      if (topic === '') throw protocolError('PUBLISH has no topic name');
      return topic;
    }
    if (topicAlias === 0 || topicAlias > TOPIC_ALIASES_MAX) {
      throw new MqttError('TOPIC_ALIAS_INVALID', `topic aliases are 1 to ${TOPIC_ALIASES_MAX}`);
    }
    if (topic !== '') this.#aliases[topicAlias] = topic;
    const name = this.#aliases[topicAlias];
    if (name === undefined) throw protocolError(`topic alias ${topicAlias} is not set`);
    return name;
  }

  #reserve(ack: AckType | null, packetId: number, packetBytes: number): Done {
    const slot = this.#responses.reserve();
    const bytes = packetBytes + PACKET_OVERHEAD_BYTES;
    this.#pendingBytes += bytes;
    return (error) => {
      this.#responses.fill(slot, { ack, packetId, bytes, error });
      if (this.#responses.size === 0) this.#notifyIdle();
    };
  }

  #send(publication: Publication & { readonly value: Buffer }, done: Done): void {
    const { name, value, headers } = publication;
    const client = this.#client;
    if (!isQueue(name)) client.service.pubsub.publish(publication, done);
    else client.destinations.sendRecord(queueOf(name), queueRecordOf(value, headers), done);
  }

  /** The ids are requested at once, so that they share a write. The commits follow each other. */
  #publishOnce(name: string, packet: Publish, headers: readonly RecordHeader[], done: Done): void {
    const { packetId } = packet;
    const { session, connection } = this.#client;
    this.#commits ??= new Map();
    const commits = this.#commits;
    const previous = this.#lastCommit;
    const commit = async (): Promise<void> => {
      const [id] = await Promise.all([session.receive(packetId), previous, session.earlierWills()]);
      try {
        await this.#commit(id, name, packet, headers);
      } catch (error) {
        // After a refusal, the client uses the packet id for a new message [MQTT-4.3.3-9].
        if (isRefusal(error) && connection.output.version === 5) await session.release(packetId);
        else this.#mayCommit = false;
        throw error;
      }
    };
    const finish = async (error: unknown): Promise<void> => {
      if (error !== null && !isRefusal(error)) this.#mayCommit = false;
      await previous;
      if (commits.get(packetId) === finished) commits.delete(packetId);
      done(error);
    };
    const finished: Promise<void> = commit().then(() => finish(null), finish);
    commits.set(packetId, finished);
    this.#lastCommit = finished;
    this.#client.service.boundary.watch(finished);
  }

  async #commit(id: string, name: string, packet: Publish, headers: readonly RecordHeader[]) {
    const { atomic, pubsub } = this.#client.service;
    const publication = { name, value: packet.payload, headers };
    let sends: AtomicSend[];
    try {
      this.#requireRunning();
      if (isQueue(name)) {
        const record = queueRecordOf(packet.payload, headers);
        sends = await this.#client.destinations.atomicSends(queueOf(name), record);
      } else {
        await pubsub.open();
        sends = [pubsub.authorizedSend(publication)];
        // A repeat must not replace a newer retained message.
        if (packet.isRetain && !(await atomic.isCommitted(id))) await pubsub.retain(publication);
      }
    } catch (error) {
      // What was accepted earlier stays accepted, also if the permission is gone by now.
      if (isRefusal(error) && (await atomic.isCommitted(id))) return;
      throw error;
    }
    this.#requireRunning();
    const result = await atomic.commit({ id, sends, acks: [] });
    if (result.outcome === 'committed') return;
    throw errorOf(result.outcome === 'aborted' ? result.cause : 'unavailable', result.message);
  }

  #requireRunning(): void {
    if (!this.#mayCommit) throw errorOf('unavailable', 'an earlier message was not stored');
  }

  #respond({ ack, packetId, bytes, error }: Outcome): void {
    const { connection } = this.#client;
    const { output } = connection;
    this.#pendingBytes -= bytes;
    if (this.#isStopped) return;
    if (error === null) {
      if (ack !== null) output.ack(ack, packetId);
    } else if (ack !== null && ack !== 'PUBCOMP' && output.version === 5 && isRefusal(error)) {
      output.refuse(ack, packetId, connection.report(error));
    } else {
      this.stop();
      connection.close(connection.report(error));
    }
    connection.resume();
  }

  #notifyIdle(): void {
    const waiters = this.#idleWaiters;
    this.#idleWaiters = null;
    if (waiters !== null) for (const resolve of waiters) resolve();
  }
}
