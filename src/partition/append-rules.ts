/** Derives a partition's append rules from its topic's effective configs. Pure. */
import { assert } from '../base/assert.js';
import type { AppendRules } from './incoming-batch.js';

/** Values of compression.type, indexed by codec id. */
const CODECS = ['uncompressed', 'gzip', 'snappy', 'lz4', 'zstd'];

export function appendRulesOf(configs: Readonly<Record<string, string>>): AppendRules {
  const levelName = `compression.${configs['compression.type']}.level`;
  return {
    batchBytesMax: numberOf(configs, 'max.message.bytes'),
    isLogAppendTime: configs['message.timestamp.type'] === 'LogAppendTime',
    timestampBeforeMsMax: numberOf(configs, 'message.timestamp.before.max.ms'),
    timestampAfterMsMax: numberOf(configs, 'message.timestamp.after.max.ms'),
    codec: codecNamed(configs['compression.type']),
    level: levelName in configs ? numberOf(configs, levelName) : undefined,
  };
}

export function minInSyncOf(configs: Readonly<Record<string, string>>): number {
  return numberOf(configs, 'min.insync.replicas');
}

function codecNamed(name: string | undefined): number | null {
  if (name === 'producer') return null;
  const codec = CODECS.indexOf(name ?? '');
  assert(codec >= 0, 'topic config in force', { name: 'compression.type', value: name });
  return codec;
}

function numberOf(configs: Readonly<Record<string, string>>, name: string): number {
  const value = Number(configs[name]);
  // Effective configs are complete, and the controller has validated them.
  assert(Number.isFinite(value), 'topic config in force', { name, value: configs[name] });
  return value;
}
