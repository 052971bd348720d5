/**
 * Entry point of the generator process, which runs one job. A separate process shares no event loop
 * or heap with the code that samples the brokers. It exits with its parent.
 */
import { runConsume } from '#src/loadgen/consume-job.js';
import { runFailover } from './failover-job.js';
import type { JobEvents, JobResult, ProduceLane, Recovery } from '#src/loadgen/jobs.js';
import { producerLanes } from '#src/loadgen/lanes.js';
import type { FollowingJob, FromGenerator, Job, ToGenerator } from './jobs.js';
import { describeTopic } from '../peers/kafka-calls.js';
import { runMqtt } from './mqtt-job.js';
import { runNats } from './nats-job.js';
import { runNsq } from './nsq-job.js';
import { runRdkafka } from './rdkafka-job.js';
import { runShare } from './share-job.js';
import { runTransactions } from './transactions-job.js';
import { runProduce } from '#src/loadgen/produce-job.js';

let notifyKilled: () => void = () => undefined;
const killed = new Promise<void>((resolve) => {
  notifyKilled = resolve;
});

function runJob(job: Job, events: JobEvents): Promise<JobResult> {
  switch (job.kind) {
    case 'produce':
      return runProduce(job, events, recoveryOf(job));
    case 'consume':
      return runConsume(job, events);
    case 'rdkafka':
      return runRdkafka(job, events);
    case 'transactions':
      return runTransactions(job, events);
    case 'share':
      return runShare(job, events);
    case 'nats':
      return runNats(job, events);
    case 'nsq':
      return runNsq(job, events);
    case 'mqtt':
      return runMqtt(job, events);
    case 'failover':
      return runFailover(job, events, killed);
  }
}

function recoveryOf({ route, topic }: FollowingJob): Recovery<ProduceLane> | null {
  if (route === undefined) return null;
  const { bootstrap, connections } = route;
  const relocate = async (index: number): Promise<ProduceLane> => {
    const lanes = producerLanes(await describeTopic(bootstrap, topic), connections);
    return lanes[index] as ProduceLane;
  };
  return { relocate, signal: new AbortController().signal };
}

function send(message: FromGenerator, onSent?: () => void): void {
  process.send?.(message, undefined, undefined, onSent);
}

function fail(error: unknown): void {
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  send({ kind: 'failed', message }, () => process.exit(1));
}

process.on('uncaughtException', fail);
process.on('disconnect', () => process.exit(1));
process.on('message', (message: ToGenerator) => {
  if (message.kind === 'killed') return notifyKilled();
  const events: JobEvents = { onWindow: (isOpen) => send({ kind: 'window', isOpen }) };
  runJob(message.job, events).then(
    (result) => send({ kind: 'result', result }, () => process.exit(0)),
    fail,
  );
});
