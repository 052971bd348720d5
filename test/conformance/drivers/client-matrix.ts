/** Registers a scenario once for each client, against one cluster that they share. */
import { isDeepStrictEqual } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { missingJavaClient, missingRdkafka } from '../../support/clients.js';
import type { TestCluster } from '../../support/cluster.js';
import { testWith } from '../../support/requires.js';
import { sleep } from '../../support/wait-for.js';
import { type Driver, WAIT } from './driver.js';
import { JavaDriver } from './java.js';
import { KafkajsDriver } from './kafkajs.js';
import { LibrdkafkaDriver } from './librdkafka.js';

const CLIENTS = {
  Java: { Driver: JavaDriver, missing: missingJavaClient() },
  librdkafka: { Driver: LibrdkafkaDriver, missing: missingRdkafka() },
  kafkajs: { Driver: KafkajsDriver, missing: null },
};

type ClientName = keyof typeof CLIENTS;
/** `id` is unique to the test, for naming its topics, groups and transactions. */
type Scenario = (client: Driver, id: string) => Promise<void>;

export const ALL_CLIENTS = Object.keys(CLIENTS) as ClientName[];

/** Returns the function that registers tests. Stops the clients and the cluster after the last. */
export function clientMatrix(cluster: TestCluster) {
  const drivers = new Map<ClientName, Driver>();
  let count = 0;
  test.after(async () => {
    for (const driver of drivers.values()) await driver.close();
    await cluster.down();
  });
  return (title: string, names: readonly ClientName[], scenario: Scenario): void => {
    for (const name of names) {
      testWith(CLIENTS[name].missing)(`${name}: ${title}`, () => {
        const driver = drivers.get(name) ?? new CLIENTS[name].Driver(cluster.bootstrap);
        drivers.set(name, driver);
        return scenario(driver, `${name}-${count++}`);
      });
    }
  };
}

/** For results of background work: markers and cleaning. An error of `read` fails at once. */
export async function eventuallyEqual<T>(read: () => Promise<T>, expected: T): Promise<void> {
  const deadlineMs = performance.now() + WAIT.timeoutMs;
  let actual = await read();
  while (!isDeepStrictEqual(actual, expected) && performance.now() < deadlineMs) {
    await sleep(300);
    actual = await read();
  }
  assert.equal(actual, expected);
}
