/**
 * A program that keeps one kafkajs producer and one group consumer open over TLS and SCRAM. It
 * produces each input line, and prints each consumed value. Arguments: brokers, CA file, and the
 * name of the user, topic and group. The first input line is the password.
 */
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { Kafka, logLevel } from 'kafkajs';

const [brokers, caFile, name] = process.argv.slice(2) as [string, string, string];
const lines = createInterface({ input: process.stdin })[Symbol.asyncIterator]();
const kafka = new Kafka({
  brokers: brokers.split(','),
  ssl: { ca: readFileSync(caFile) },
  sasl: { mechanism: 'scram-sha-256', username: name, password: (await lines.next()).value },
  retry: { retries: 30, maxRetryTime: 1_000 },
  logLevel: logLevel.NOTHING,
});
const consumer = kafka.consumer({ groupId: name, maxWaitTimeInMs: 100, sessionTimeout: 10_000 });
await consumer.subscribe({ topic: name, fromBeginning: true });
await consumer.run({ eachMessage: async ({ message }) => console.log(String(message.value)) });
const producer = kafka.producer({ idempotent: true });
await producer.connect();
for await (const value of lines) await producer.send({ topic: name, messages: [{ value }] });
