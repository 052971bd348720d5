/** `lograft queue cancel`, `redrive`, `purge`, `pause`, `resume` and `seek`. */
import { LograftError } from '../../base/errors.js';
import { usage, wholeNumber } from '../options.js';
import { EXIT, type Output, table } from '../output.js';
import type { Queue } from './describe.js';
import { positionOf } from './position.js';
import { pathOf, QueueApi, type QueueOptions, targetOf, withQuery } from './queue-api.js';

type PartitionOptions = QueueOptions & { readonly partition?: number };
type SeekOptions = PartitionOptions & { readonly to: string };
type RedriveOptions = QueueOptions & { readonly number?: number; readonly to?: string };
type Redriven = { count: number; refusedCount: number; refusal: string | null };
type Positions = { offsets: { partition: number; offset: number }[] };

export async function cancel(output: Output, options: PartitionOptions, queue: string, at: string) {
  const offset = wholeNumber('offset', 0)(at);
  const { subscription, partition = 0 } = options;
  const api = await QueueApi.open(options);
  if (options.partition === undefined && (await api.get<Queue>(pathOf(queue))).partitions > 1) {
    throw usage(`${queue} has several partitions: pass -p`);
  }
  const path = withQuery(`${pathOf(queue)}/messages/${partition}/${offset}`, { subscription });
  const { state } = await api.change<{ state: string }>('DELETE', path);
  const text = `cancelled offset ${offset} of ${queue}-${partition}, which was ${state}`;
  output.result({ partition, offset, state }, text);
  return EXIT.done;
}

export async function redrive(output: Output, options: RedriveOptions, queue: string) {
  const work = post<Redriven>(options, queue, 'redrive', { max: options.number, to: options.to });
  const result = await output.progress(() => `redriving ${queue}`, work);
  output.result(result, `moved ${messages(result.count)}`);
  if (result.refusedCount === 0) return EXIT.done;
  const text = `left ${messages(result.refusedCount)} in ${queue}: ${result.refusal}`;
  throw new LograftError('INVALID_REQUEST', text);
}

export async function purge(output: Output, options: QueueOptions, queue: string) {
  const result = await post<{ count: number }>(options, queue, 'purge');
  output.result(result, `dropped ${messages(result.count)} from ${targetOf(queue, options)}`);
  return EXIT.done;
}

export async function pause(output: Output, options: QueueOptions, queue: string) {
  await post(options, queue, 'pause');
  output.result({ isPaused: true }, `paused ${targetOf(queue, options)}`);
  return EXIT.done;
}

export async function resume(output: Output, options: QueueOptions, queue: string) {
  await post(options, queue, 'resume');
  output.result({ isPaused: false }, `resumed ${targetOf(queue, options)}`);
  return EXIT.done;
}

export async function seek(output: Output, options: SeekOptions, queue: string) {
  const to = positionOf('--to', options.to);
  const { partition } = options;
  if (typeof to === 'string' && partition !== undefined) throw usage('-p needs an offset in --to');
  const body = typeof to === 'string' ? { to } : { offset: to, partition };
  const result = await post<Positions>(options, queue, 'seek', body);
  const rows = result.offsets.map((each) => [each.partition, each.offset].map(String));
  output.result(result, table(['PARTITION', 'OFFSET'], rows));
  return EXIT.done;
}

async function post<T>(options: QueueOptions, queue: string, action: string, body = {}) {
  const { subscription } = options;
  const api = await QueueApi.open(options);
  return api.change<T>('POST', `${pathOf(queue)}/${action}`, { subscription, ...body });
}

function messages(count: number): string {
  return count === 1 ? '1 message' : `${count} messages`;
}
