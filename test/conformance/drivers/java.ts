/** Drives Kafka's Java client in one long-running JVM (java/Driver.java). */
import { join } from 'node:path';
import { Child } from '../../support/child.js';
import { javaArguments } from '../../support/clients.js';
import type { Command } from '../../support/program.js';
import { REPOSITORY } from '../../tidy/source-tree.js';
import {
  type ConsumedRecord,
  type Driver,
  type Isolation,
  type Producer,
  type ProducerOptions,
  producerConfig,
  WAIT,
} from './driver.js';

const SOURCE = join(REPOSITORY, 'test/conformance/java/Driver.java');

export class JavaDriver implements Driver {
  readonly #jvm: Child;
  #calls = 0;

  constructor(bootstrap: readonly string[], options: { java?: Command; configFile?: string } = {}) {
    const [file, ...prefix] = options.java ?? ['java'];
    const config = options.configFile === undefined ? [] : [options.configFile];
    this.#jvm = new Child(file, [
      ...prefix,
      ...javaArguments(),
      SOURCE,
      bootstrap.join(),
      ...config,
    ]);
  }

  async producer(options: ProducerOptions = {}): Promise<Producer> {
    const producer = await this.call('producer', { config: producerConfig(options) });
    return {
      begin: () => this.call('begin', { producer }),
      send: (topic, records) => this.call('send', { producer, topic, records }),
      consumeOne: (subscription) => this.call('consumeOne', { producer, ...subscription }),
      commit: () => this.call('commit', { producer }),
      abort: () => this.call('abort', { producer }),
    };
  }

  read(topic: string, isolation: Isolation): Promise<ConsumedRecord[]> {
    return this.call('read', { topic, isolation });
  }

  async call<T>(method: string, parameters: object): Promise<T> {
    const id = this.#calls++;
    this.#jvm.send(JSON.stringify({ id, method, ...parameters }));
    const line = await this.#jvm.line(new RegExp(`^\\[${id},`), WAIT.timeoutMs);
    const [, error, result] = JSON.parse(line) as [number, string | null, T];
    if (error !== null) throw new Error(`${method}: ${error}`);
    return result;
  }

  close(): Promise<void> {
    return this.#jvm.kill();
  }
}
