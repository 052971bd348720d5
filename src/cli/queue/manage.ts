/** `lograft queue create`, `alter` and `delete`. With -s they act on one subscription. */
import { configPairs, usage } from '../options.js';
import { EXIT, type Output } from '../output.js';
import { positionOf } from './position.js';
import { pathOf, QueueApi, type QueueOptions, targetOf } from './queue-api.js';

type ConfigOptions = QueueOptions & { readonly queueConfig?: readonly string[] };
type AlterOptions = ConfigOptions & { readonly unset?: readonly string[] };
type CreateOptions = ConfigOptions & {
  readonly partitions?: number;
  readonly replicas?: number;
  readonly from?: string;
  readonly ifNotExists?: boolean;
};

export async function create(output: Output, options: CreateOptions, queue: string) {
  const { subscription, partitions, replicas, from, ifNotExists } = options;
  const configs = configPairs(options.queueConfig, options.config);
  const start = from === undefined ? undefined : positionOf('--from', from);
  if (start !== undefined && subscription === undefined) throw usage('--from needs -s');
  if (typeof start === 'number') throw usage(`--from ${from}: expected beginning, end or a time`);
  const path = subscription === undefined ? '/queues' : `${pathOf(queue)}/subscriptions`;
  const name = subscription ?? queue;
  const body = { name, partitions, replicationFactor: replicas, start, configs, ifNotExists };
  const api = await QueueApi.open(options);
  const work = api.change<{ isCreated: boolean }>('POST', path, body);
  const { isCreated } = await output.progress(() => `creating ${name}`, work);
  const target = targetOf(queue, options);
  const text = isCreated ? `created ${target}` : `${target} already exists`;
  output.result({ queue, subscription, isCreated }, text);
  return EXIT.done;
}

export async function alter(output: Output, options: AlterOptions, queue: string) {
  const { subscription, unset = [] } = options;
  const set = configPairs(options.queueConfig, options.config);
  const both = unset.find((name) => Object.hasOwn(set, name));
  if (both !== undefined) throw usage(`${both} is given with both -c and --unset`);
  const configs = { ...set, ...Object.fromEntries(unset.map((name) => [name, null])) };
  if (Object.keys(configs).length === 0) throw usage('nothing to change: pass -c or --unset');
  const api = await QueueApi.open(options);
  await api.change('PATCH', pathOf(queue, subscription), { configs });
  output.result({ queue, subscription, configs }, `altered ${targetOf(queue, options)}`);
  return EXIT.done;
}

export async function remove(output: Output, options: QueueOptions, queue: string) {
  const { subscription } = options;
  const api = await QueueApi.open(options);
  await api.change('DELETE', pathOf(queue, subscription));
  output.result({ queue, subscription, isDeleted: true }, `deleted ${targetOf(queue, options)}`);
  return EXIT.done;
}
