/** Shared fixtures of the data plane tests: a broker connection and new topics. */
import { BrokerClient } from './kit.js';

/** Partitions enough that every shard has some. */
export const PARTITIONS = 8;
export const ALL: readonly number[] = Array.from({ length: PARTITIONS }, (_, i) => i);

export type Plane = {
  readonly client: BrokerClient;
  readonly address: string;
  /** Creates a topic of {@link PARTITIONS} partitions and returns its name. */
  readonly newTopic: (configs?: Readonly<Record<string, string>>) => Promise<string>;
};

export async function openPlane(address: string): Promise<Plane> {
  const client = await BrokerClient.open(address);
  let topics = 0;
  const newTopic: Plane['newTopic'] = async (configs = {}) => {
    const name = `topic-${++topics}`;
    await client.createTopic(name, PARTITIONS, configs);
    return name;
  };
  return { client, address, newTopic };
}
