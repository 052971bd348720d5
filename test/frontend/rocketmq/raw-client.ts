/** A remoting client that sends what a test tells it to. */
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { REQUEST } from '#src/frontend/rocketmq/codec/codes.js';
import {
  type Command,
  decodeCommand,
  encodeHead,
  RESPONSE_FLAG,
} from '#src/frontend/rocketmq/codec/command.js';
import { waitFor } from '../../support/wait-for.js';
import { decodeStored, type Properties, propertiesText } from './wire.js';

type Fields = Record<string, string | number>;
type Options = { isBinary?: boolean; user?: string; secret?: string };

export class RawClient {
  readonly socket: Socket;
  readonly notices: Command[] = [];
  readonly #options: Options;
  readonly #waiting = new Map<number, (response: Command) => void>();
  #count = 0;

  constructor(address: string, options: Options = {}) {
    const { hostname, port } = new URL(`tcp://${address}`);
    this.#options = options;
    this.socket = connect({ host: hostname, port: Number(port), noDelay: true });
    let input = Buffer.alloc(0);
    this.socket.on('error', () => this.socket.destroy());
    this.socket.on('data', (chunk) => {
      input = Buffer.concat([input, chunk]);
      while (input.length >= 4 && input.length >= 4 + input.readInt32BE(0)) {
        const end = 4 + input.readInt32BE(0);
        const command = decodeCommand(input.subarray(4, end));
        input = input.subarray(end);
        if (command.flag & RESPONSE_FLAG) this.#waiting.get(command.opaque)?.(command);
        else this.notices.push(command);
      }
    });
  }

  call(code: number, given: Fields = {}, content: Buffer | object = Buffer.alloc(0)) {
    const { isBinary = false, user, secret = '' } = this.#options;
    const body = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    const fields = user === undefined ? given : { ...given, AccessKey: user };
    if (user !== undefined) {
      const values = Object.keys(fields)
        .sort()
        .map((name) => fields[name]);
      const hmac = createHmac('sha1', secret).update(values.join('')).update(body);
      fields['Signature'] = hmac.digest('base64');
    }
    const opaque = this.#count++;
    const head = encodeHead({ isBinary, opaque, flag: 0 }, { code, fields }, body.length);
    this.socket.write(Buffer.concat([head, body]));
    return new Promise<Command>((resolve) => this.#waiting.set(opaque, resolve));
  }

  /** Repeats a request while the cluster is not ready for it. */
  async must(code: number, fields: Fields = {}, body?: Buffer | object): Promise<Command> {
    const response = await waitFor(`a response to ${code}`, async () => {
      const attempt = await this.call(code, fields, body);
      return attempt.code !== 14 && attempt;
    });
    if (response.code !== 0) throw new Error(`request ${code} got response ${response.code}`);
    return response;
  }

  sendFields(topic: string, properties: Properties = {}, more: Fields = {}): Fields {
    const base = { a: 'producers', b: topic, c: 'TBW102', d: 2, e: 0, g: 1 };
    return { ...base, i: propertiesText(properties), ...more };
  }

  async send(topic: string, body: string | Buffer, properties?: Properties, more?: Fields) {
    const fields = this.sendFields(topic, properties, more);
    const response = await this.must(REQUEST.SEND_V2, fields, Buffer.from(body));
    return response.fields.get('msgId') as string;
  }

  /** From queue 0, with a subscription to all tags. */
  async pull(topic: string, queueOffset: number, more: Fields = {}) {
    const base = { consumerGroup: 'readers', topic, queueId: 0, queueOffset, maxMsgNums: 32 };
    const fields = { ...base, sysFlag: 4, subscription: '*', ...more };
    const { code, fields: got, body } = await this.call(REQUEST.PULL, fields);
    return { code, next: Number(got.get('nextBeginOffset')), messages: decodeStored(body) };
  }

  join(clientID: string, groupName: string, topic: string, subString = '*') {
    const consumer = { groupName, subscriptionDataSet: [{ topic, subString, subVersion: 1 }] };
    return this.must(REQUEST.HEARTBEAT, {}, { clientID, consumerDataSet: [consumer] });
  }

  async notice(code: number): Promise<Command> {
    const at = () => this.notices.findIndex((each) => each.code === code);
    await waitFor(`request ${code} from the broker`, () => at() >= 0);
    return this.notices.splice(at(), 1)[0] as Command;
  }

  async close(): Promise<void> {
    if (!this.socket.closed) await once(this.socket.destroy(), 'close');
  }
}
