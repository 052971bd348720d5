/** Apache Kafka's share consumer, in one JVM. ChaosShareConsumer.java describes the lines. */
import { join } from 'node:path';
import { javaArguments, missingJavaClient } from '../../../../support/clients.js';
import { Program } from '../../../../support/program.js';
import { REPOSITORY } from '../../../../tidy/source-tree.js';
import type { Decision, Driver } from './driver.js';

const SOURCE = join(REPOSITORY, 'test/chaos/workloads/queues/drivers/ChaosShareConsumer.java');
const ACKNOWLEDGE_TYPES = { ack: 'ACCEPT', release: 'RELEASE', reject: 'REJECT' } as const;

export const javaShareDriver: Driver = {
  name: 'KafkaShareConsumer',
  canReject: true,
  missing: missingJavaClient,
  async consume({ cluster, queues, handle, signal }) {
    const decisions = new Map<string, Decision>();
    const onLine = async (line: string): Promise<void> => {
      const [event, token = '', queue = '', attempt, body = ''] = line.split(' ');
      if (event === 'confirmed') decisions.get(token)?.confirm();
      if (event !== 'got') return;
      const sessionNode = 'data-leader';
      const decision = await handle({ queue, body, attempt: Number(attempt), sessionNode });
      decisions.set(token, decision);
      jvm.send(`${token} ${ACKNOWLEDGE_TYPES[decision.action]}`);
    };
    let stderr = '';
    const onNote = (line: string): void => {
      stderr = `${stderr}\n${line}`.slice(-4_000);
    };
    const args = [...javaArguments(), SOURCE, cluster.bootstrap.join(), ...queues];
    const jvm = new Program(['java', ...args], { onLine: (line) => void onLine(line), onNote });
    signal.addEventListener('abort', () => jvm.finish());
    await jvm.end;
    if (!signal.aborted) throw new Error(`the share consumer failed:${stderr}`);
  },
};
