/** Negotiates the options of a connection from the body of IDENTIFY. */
import type { Listener } from '../../config/listeners.js';
import { MESSAGE_TIMEOUT_MS_MAX, NSQ_VERSION, READY_COUNT_MAX } from './limits.js';
import { NsqError } from './nsq-error.js';

const DEFLATE_LEVEL_MAX = 6;

export const DEFAULT_OPTIONS = {
  clientId: '',
  /** 0 turns heartbeats off. */
  heartbeatMs: 30_000,
  messageTimeoutMs: 60_000,
  /** The percentage of messages to deliver; 0 for all. */
  sampleRate: 0,
  hasTls: false,
  hasSnappy: false,
  hasDeflate: false,
  deflateLevel: DEFLATE_LEVEL_MAX,
};

export type ClientOptions = Readonly<typeof DEFAULT_OPTIONS>;

/** Throws NsqError. */
export function identify(
  body: Buffer,
  listener: Pick<Listener, 'tls' | 'sasl'>,
): { options: ClientOptions; response: string } {
  const field = fieldsOf(body);
  const ranged = (name: string, min: number, max: number, fallback: number, mayDisable = false) => {
    const value = field<number>(name, 0);
    if (value === 0) return fallback;
    if (value === -1 && mayDisable) return 0;
    if (value >= min && value <= max) return value;
    throw new NsqError('E_BAD_BODY', `IDENTIFY ${name.replaceAll('_', ' ')} (${value}) is invalid`);
  };
  const { heartbeatMs, messageTimeoutMs } = DEFAULT_OPTIONS;
  const isNegotiated = field<boolean>('feature_negotiation', false);
  const wants = (name: string) => field<boolean>(name, false) && isNegotiated;
  const level = field('deflate_level', 0);
  const options = {
    clientId: field('client_id', ''),
    heartbeatMs: ranged('heartbeat_interval', 1_000, 60_000, heartbeatMs, true),
    messageTimeoutMs: ranged('msg_timeout', 1_000, MESSAGE_TIMEOUT_MS_MAX, messageTimeoutMs),
    sampleRate: ranged('sample_rate', 1, 99, 0),
    hasTls: wants('tls_v1') && listener.tls,
    hasSnappy: wants('snappy'),
    hasDeflate: wants('deflate'),
    deflateLevel: level > 0 ? Math.min(level, DEFLATE_LEVEL_MAX) : DEFLATE_LEVEL_MAX,
  };
  if (options.hasSnappy && options.hasDeflate) {
    throw new NsqError('E_IDENTIFY_FAILED', 'cannot enable both deflate and snappy compression');
  }
  const features = {
    max_rdy_count: READY_COUNT_MAX,
    version: NSQ_VERSION,
    max_msg_timeout: MESSAGE_TIMEOUT_MS_MAX,
    msg_timeout: options.messageTimeoutMs,
    tls_v1: options.hasTls,
    deflate: options.hasDeflate,
    deflate_level: options.deflateLevel,
    max_deflate_level: DEFLATE_LEVEL_MAX,
    snappy: options.hasSnappy,
    sample_rate: options.sampleRate,
    auth_required: listener.sasl.length > 0,
    // These bound how long output is held back. It is flushed in every event loop iteration.
    output_buffer_size: ranged('output_buffer_size', 64, 65_536, 16_384, true) || 1,
    output_buffer_timeout: ranged('output_buffer_timeout', 25, 30_000, 250, true),
  };
  return { options, response: isNegotiated ? JSON.stringify(features) : 'OK' };
}

/** Returns a reader of fields, each of which must have the type of its fallback. */
function fieldsOf(body: Buffer): <T>(name: string, fallback: T) => T {
  const malformed = () => new NsqError('E_BAD_BODY', 'IDENTIFY failed to decode JSON body');
  let fields: Record<string, unknown>;
  try {
    fields = JSON.parse(body.toString()) ?? {};
  } catch {
    throw malformed();
  }
  if (typeof fields !== 'object' || Array.isArray(fields)) throw malformed();
  return <T>(name: string, fallback: T) => {
    const value = fields[name] ?? fallback;
    const isFraction = typeof value === 'number' && !Number.isInteger(value);
    if (typeof value !== typeof fallback || isFraction) throw malformed();
    return value as T;
  };
}
