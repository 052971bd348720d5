/** Starts Apache Kafka with the benchmarks' launcher, which is compiled separately. */
import type { Address } from '../support/kafka-connection.js';

export type Kafka = { bootstrap: [Address]; ready: Promise<void>; stop(): Promise<void> };

export const { launchKafka } = (await import(
  new URL('../../bench/peers/kafka.js', import.meta.url).href
)) as { launchKafka(directory: string, layout: object): Promise<Kafka> };
