/** Connects a Java program to a flow workload. Flows.java describes the lines between them. */
import { join } from 'node:path';
import { Program } from '../../../support/program.js';
import { REPOSITORY } from '../../../tidy/source-tree.js';
import type { Flow } from '../../history/flow.js';
import { type FlowWorkload, isFull } from './flow-workload.js';

/** Handles a line that is not about a flow. */
export type OtherEvent = (event: string, atMs: number, fields: readonly string[]) => void;

export function javaSources(name: string): string[] {
  return [name, 'Flows.java'].map((file) => join(REPOSITORY, 'test/chaos/workloads/flows', file));
}

export function addJvm(
  workload: FlowWorkload,
  args: readonly string[],
  flows: readonly Flow[],
  onOther?: OtherEvent,
): void {
  const record = (line: string): void => {
    const [event = '', time, ...fields] = line.split(' ');
    const [name = '', ...rest] = fields;
    const atMs = Number(time);
    const flow = flows.find((each) => each.name === name);
    const [number = -1, detail = 0, position = -1] = rest.map(Number);
    if (event === 'error') workload.noteError(name, rest.join(' '));
    else if (flow === undefined) onOther?.(event, atMs, fields);
    else if (event === 'sent') flow.sent(number, atMs, detail);
    else if (event === 'confirmed') flow.confirmed(number, atMs);
    else if (event === 'aborted') flow.aborted(number);
    else flow.received(number, { part: detail, position: position < 0 ? null : position, atMs });
  };
  workload.addTask(async (signal) => {
    let stderr = '';
    const onNote = (line: string): void => {
      stderr = `${stderr}\n${line}`.slice(-4_000);
    };
    let told = '';
    const tell = (): void => {
      const { isSending, pauseMs, areConsumersAway } = workload.mode;
      const sending = flows.filter((flow) => isSending && !isFull(flow)).map(({ name }) => name);
      const line = [pauseMs, areConsumersAway, ...sending].join(' ');
      if (line !== told) jvm.send(line);
      told = line;
    };
    const onLine = (line: string): void => {
      record(line);
      tell();
    };
    const jvm = new Program(['java', ...args], { onLine, onNote });
    tell();
    workload.onMode(tell);
    signal.addEventListener('abort', () => jvm.finish());
    await jvm.end;
    if (!signal.aborted) throw new Error(`a Java client failed:${stderr}`);
  });
}
