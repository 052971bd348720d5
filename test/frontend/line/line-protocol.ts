/**
 * A minimal front end, for clients that send one command at a time:
 *
 *     SESSION | CREATE topic | PUBLISH topic value | READ topic offset
 */
import type { ShardFrontEnd, ShardHost } from '#src/frontend/front-end.js';
import type { ConnectionId, Sockets } from '#src/native/sockets.js';
import type { FetchData } from '#src/partition/access.js';
import type { ShardService } from '#src/service/service.js';
import { readAt } from '#src/native/files.js';
import { readBytes, type ReadRange } from '#src/partition/range-bytes.js';
import { maybeDecode, recordPages } from '#src/service/record-pages.js';

const timeoutMs = 30_000;

export class LineProtocol implements ShardFrontEnd {
  readonly #sockets: Sockets;
  readonly #clients = new Map<ConnectionId, { service: ShardService; input: string }>();

  constructor({ sockets }: ShardHost) {
    this.#sockets = sockets;
  }

  accept(id: ConnectionId, service: ShardService): void {
    this.#sockets.setRaw(id);
    this.#clients.set(id, { service, input: '' });
  }

  onData(id: ConnectionId, bytes: Buffer, start: number, length: number): void {
    const client = this.#clients.get(id);
    if (client === undefined) return;
    const lines = (client.input + bytes.toString('latin1', start, start + length)).split('\n');
    client.input = lines.pop() ?? '';
    for (const line of lines) this.#run(id, client.service, line);
  }

  onClosed(id: ConnectionId): void {
    this.#clients.delete(id);
  }

  stop(): void {
    for (const id of this.#clients.keys()) this.#sockets.close(id);
  }

  #run(id: ConnectionId, service: ShardService, line: string): void {
    const respond = (text: string): void => this.#sockets.writeAscii(id, `${text}\n`);
    const [command, name = '', argument = ''] = line.split(' ');
    const topic = service.image().topics.get(name);
    const key = topic && { topicId: topic.topicId, partition: 0 };
    if (command === 'SESSION') respond(JSON.stringify(service.session));
    else if (command === 'CREATE') {
      const topics = [
        { name, partitions: 1, replicationFactor: 1, assignments: null, configs: {} },
      ];
      service.control({ kind: 'createTopics', topics, isValidateOnly: false }, timeoutMs).then(
        () => respond('DONE'),
        (error: Error) => respond(error.message),
      );
    } else if (key === undefined) respond('UNKNOWN_TOPIC');
    else if (command === 'PUBLISH') {
      const record = { key: null, value: Buffer.from(argument), timestamp: service.clock.wallMs() };
      const options = { acks: -1, timeoutMs, bytes: argument.length } as const;
      service.publishRecord(key, record, options, (error, _message, offset) =>
        respond(error ?? `${offset}`),
      );
    } else {
      const request = {
        offset: Number(argument),
        maxBytes: 1,
        isFirst: true,
        currentLeaderEpoch: -1,
      };
      service.leader(key).fetch(request, ({ error, data }) => {
        if (data === null) respond(error ?? 'END');
        else void valueAt(data, request.offset).then(respond);
      });
    }
  }
}

async function valueAt(data: FetchData, offset: number): Promise<string> {
  const bytes = data.kind === 'bytes' ? data.bytes : readBytes(data.range, readRange);
  const record = (await recordPages(bytes, offset, 1).next()).value?.records[0];
  return Buffer.from((record && maybeDecode(record)?.value) ?? []).toString();
}

const readRange: ReadRange = (fd, filePosition, length) => {
  const bytes = new Uint8Array(length);
  readAt(fd, filePosition, bytes, 0, length);
  return bytes;
};
