/**
 * Records of 1 KiB through librdkafka with its default retries, as fast as they are taken or at a
 * rate: the load of the bench's W2. Its promise: every record that was not delivered is told of.
 */
import type { TestCluster } from '../support/cluster.js';
import { Program } from '../support/program.js';

export const RECORD_BYTES = 1024;
export const PARTITIONS = 6;
const LINGER_MS = 5;
const WARMUP_MS = 2_000;
/** A load that nobody stops ends by itself. */
const LONGEST_MS = 24 * 3_600_000;
const CAPACITY_MS = 10_000;

// The bench is a TypeScript project of its own, which the tests do not compile against.
const { missingRdkafka, rdkafkaProgram } = (await import(
  new URL('../../bench/generator/rdkafka-program.js', import.meta.url).href
)) as { missingRdkafka(): string | null; rdkafkaProgram(): string };
export { missingRdkafka as missingLoad };

export type Outcome = {
  /** Inside the window, from the end of the warm-up to the stop. */
  readonly seconds: number;
  readonly recordsPerSecond: number;
  /** Of the whole time: why records were given up, and how many. */
  readonly failed: Readonly<Record<string, number>>;
};

export class Load {
  readonly #program: Program;
  readonly #failed: Record<string, number> = {};
  #window = { records: 0, seconds: 0 };
  /** Settles when the warm-up is over. */
  readonly opened: Promise<void>;
  #onOpen: () => void = () => undefined;

  /** `recordsPerSecond` null: as fast as they are taken. */
  constructor(cluster: TestCluster, topic: string, recordsPerSecond: number | null) {
    this.opened = new Promise((resolve) => {
      this.#onOpen = resolve;
    });
    const numbers = [PARTITIONS, RECORD_BYTES, LINGER_MS, WARMUP_MS, LONGEST_MS];
    const rate = recordsPerSecond === null ? [] : [Math.round(recordsPerSecond)];
    const args = [cluster.bootstrap.join(), topic, ...[...numbers, ...rate].map(String)];
    const onLine = (line: string): void => this.#take(line);
    this.#program = new Program([rdkafkaProgram(), ...args], { onLine });
  }

  /** What was sent is reported on when this returns. */
  async stop(): Promise<Outcome> {
    this.#program.kill('SIGTERM');
    await this.#program.end;
    const { records, seconds } = this.#window;
    if (seconds === 0) throw new Error('the producer on librdkafka ended before its time');
    return { seconds, recordsPerSecond: records / seconds, failed: this.#failed };
  }

  #take(line: string): void {
    const [kind, first, ...rest] = line.split(' ');
    if (kind === 'open') this.#onOpen();
    if (kind === 'fault') this.#failed[rest.join(' ')] = Number(first);
    if (kind === 'records')
      this.#window = { records: Number(first), seconds: Number(rest[1]) / 1e6 };
  }
}

/** Records a second that the cluster takes at most. */
export async function capacityOf(cluster: TestCluster, topic: string): Promise<number> {
  const load = new Load(cluster, topic, null);
  await load.opened;
  await new Promise((resolve) => setTimeout(resolve, CAPACITY_MS));
  return (await load.stop()).recordsPerSecond;
}

/** Exit 0 of a drill needs an empty list of these. */
export function failuresOf({ failed }: Outcome): string[] {
  return Object.entries(failed).map(([why, count]) => `${count} records were given up: ${why}`);
}
