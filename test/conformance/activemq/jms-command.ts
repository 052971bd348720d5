/** Sends and receives through ActiveMQ's Java client. Destinations read `queue://a`. */
import { JavaProcess } from '../jvm.js';
import { jmsArguments } from './clients.js';

export type JmsMessage = {
  readonly body: Buffer;
  readonly isText: boolean;
  readonly properties: Readonly<Record<string, string>>;
  /** JMSXGroupID. */
  readonly group?: string | undefined;
};

const encode = (text: string) => Buffer.from(text).toString('base64');
const decode = (base64: string) => Buffer.from(base64, 'base64').toString();

export class JmsCommand {
  readonly #jvm: JavaProcess;

  /** Takes `host:port`. */
  static async start(address: string): Promise<JmsCommand> {
    const jvm = await jmsArguments('6.3.3', ['JmsCommand.java']);
    return new JmsCommand(new JavaProcess([...jvm, 'JmsCommand', `tcp://${address}`]));
  }

  private constructor(jvm: JavaProcess) {
    this.#jvm = jvm;
  }

  async send(destination: string, { body, isText, properties, group }: JmsMessage): Promise<void> {
    const all = group === undefined ? properties : { ...properties, JMSXGroupID: group };
    const pairs = Object.entries(all).map((pair) => pair.map(encode).join(':'));
    const words = ['send', destination, isText ? 'text' : 'bytes', body.toString('base64')];
    await this.#jvm.call([...words, ...pairs].join(' '));
  }

  /** A topic needs it before the send. */
  async subscribe(destination: string): Promise<void> {
    await this.#jvm.call(`subscribe ${destination}`);
  }

  async receive(destination: string): Promise<JmsMessage> {
    const [kind, body = '', ...pairs] = (await this.#jvm.call(`receive ${destination}`)).split(' ');
    const all: Record<string, string> = Object.fromEntries(
      pairs.map((pair) => pair.split(':').map(decode)),
    );
    const { JMSXGroupID: group, ...properties } = all;
    return { body: Buffer.from(body, 'base64'), isText: kind === 'text', properties, group };
  }

  stop(): Promise<void> {
    return this.#jvm.stop();
  }
}
