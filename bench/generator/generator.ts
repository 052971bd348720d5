/**
 * Entry of the generator process: one job, one result, end. A process of its own shares neither a
 * loop nor a heap with whoever watches the brokers. It dies with the process that started it.
 */
import { runConsume } from '#src/loadgen/consume-job.js';
import { runFailover } from './failover-job.js';
import type { JobEvents, JobResult, ProduceLane, Recovery } from '#src/loadgen/jobs.js';
import { producerLanes } from '#src/loadgen/lanes.js';
import type { FollowingJob, FromGenerator, Job, ToGenerator } from './jobs.js';
import { describeTopic } from '../peers/kafka-calls.js';
import { runNats } from './nats-job.js';
import { runRdkafka } from './rdkafka-job.js';
import { runProduce } from '#src/loadgen/produce-job.js';

let sayKilled: () => void = () => undefined;
const killed = new Promise<void>((resolve) => {
  sayKilled = resolve;
});

function runJob(job: Job, events: JobEvents): Promise<JobResult> {
  switch (job.kind) {
    case 'produce':
      return runProduce(job, events, recoveryOf(job));
    case 'consume':
      return runConsume(job, events);
    case 'rdkafka':
      return runRdkafka(job, events);
    case 'nats':
      return runNats(job, events);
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

function tell(message: FromGenerator, onSent?: () => void): void {
  process.send?.(message, undefined, undefined, onSent);
}

function fail(error: unknown): void {
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  tell({ kind: 'failed', message }, () => process.exit(1));
}

process.on('uncaughtException', fail);
process.on('disconnect', () => process.exit(1));
process.on('message', (message: ToGenerator) => {
  if (message.kind === 'killed') return sayKilled();
  const events: JobEvents = { onWindow: (isOpen) => tell({ kind: 'window', isOpen }) };
  runJob(message.job, events).then(
    (result) => tell({ kind: 'result', result }, () => process.exit(0)),
    fail,
  );
});
