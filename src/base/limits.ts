/**
 * Every bound that is not a setting, by name, in one place. A queue, buffer or table without a
 * bound here or in the settings is a defect.
 */

const KiB = 1024;
const MiB = 1024 * KiB;

/** Pending calls from one broker thread to another. */
export const THREAD_CALLS_MAX = 65_536;

/**
 * Client connections per shard and listener, regardless of max.connections. Together with peer
 * links they must fit one socket layer.
 */
const SHARD_CONNECTIONS_MAX = 30_000;

/** One shard's share of max.connections, per listener. */
export function shardConnectionsMax(connectionsMax: number, shards: number): number {
  return Math.min(Math.ceil(connectionsMax / shards), SHARD_CONNECTIONS_MAX);
}

/** Bytes a Kafka connection may have waiting to be sent before it is no longer read. */
export const CLIENT_OUTBOUND_BYTES_MAX = 8 * MiB;

/** In-flight requests per connection. Reading pauses above this. */
export const CLIENT_REQUESTS_MAX = 1_000;

/** Bytes a peer link may have waiting to be sent; Raft sends the rest later from the log. */
export const PEER_OUTBOUND_BYTES_MAX = 16 * MiB;

/** Largest record batch, whatever its topic allows. Every replica holds it in memory at once. */
export const BATCH_BYTES_MAX = 256 * MiB;

/** Largest record batch below feature level 3: older nodes refuse peer frames above 32 MiB. */
export const LEGACY_BATCH_BYTES_MAX = 28 * MiB;

/** Largest frame between peers: one batch and the messages queued before it in the same turn. */
export const PEER_FRAME_BYTES_MAX = BATCH_BYTES_MAX + 4 * MiB;

/** Pending calls forwarded between two nodes, in each direction. */
export const FORWARDED_CALLS_MAX = 4_096;

/** Record bytes per forwarded fetch. A single larger batch may exceed this. */
export const FORWARDED_FETCH_BYTES_MAX = 1 * MiB;

/**
 * File ranges per Fetch response that use sendfile; each holds a descriptor until it is sent.
 * Shorter ranges are copied, unless they must be read from disk.
 */
export const FETCH_RANGES_MAX = 64;
export const FETCH_RANGE_BYTES_MIN = 64 * KiB;

/** Cached fetch sessions per shard, and the total of their partitions. */
export const FETCH_SESSIONS_MAX = 1_000;
export const FETCH_SESSION_PARTITIONS_MAX = 200_000;

/** Produce requests of one partition that wait for their acknowledgement. */
export const PARTITION_PRODUCES_MAX = 100_000;

/** Batches of one shard that wait for validation or recompression, and how long each may wait. */
export const CODEC_QUEUE_BYTES_MAX = 128 * MiB;
export const CODEC_QUEUE_MS_MAX = 30_000;

/** Long polls that wait at one partition. */
export const PARTITION_POLLS_MAX = 10_000;

/** Longest wait a client may ask of a long poll or an acknowledgement. */
export const CLIENT_WAIT_MS_MAX = 300_000;

/** Slower syncs are logged. */
export const SLOW_SYNC_MS = 1_000;

/** Bytes that a thread buffers while disk writes are slow. Above this its event loop blocks. */
export const WRITE_BEHIND_BYTES_MAX = 64 << 20;

/** Time allowed for leadership transfers during shutdown. */
export const SHUTDOWN_TRANSFER_MS = 3_000;

/** Time allowed for all nodes to learn the new leaders. */
export const SHUTDOWN_SUCCESSORS_MS = 500;

/**
 * How long the broker then keeps serving metadata. librdkafka refreshes 250 ms after an error and
 * may have no other connection, because it retries restarted nodes only after seconds.
 */
export const SHUTDOWN_LINGER_MS = 400;

/** Body of one HTTP request, before and after decompression and conversion to UTF-8. */
export const HTTP_BODY_BYTES_MAX = 16 * MiB;

/** Body of a request that carries no records. JSON.parse can need 30 times as much memory. */
export const HTTP_CONTROL_BODY_BYTES_MAX = 1 * MiB;

/** While running requests hold this many decompressed bytes, other compressed bodies wait. */
export const HTTP_DECOMPRESSED_BYTES_MAX = 8 * MiB;

/** JSON fields of all records and headers in one request. Fields inside values do not count. */
export const HTTP_JSON_FIELDS_MAX = 250_000;

/** Headers of one HTTP request. */
export const HTTP_HEADER_BYTES_MAX = 16 * KiB;

/** Largest request head on the fast path. Longer ones go to Node's parser. */
export const HTTP_HEAD_BYTES_MAX = 8 * KiB;
export const HTTP_HEAD_HEADERS_MAX = 64;

/** How long the headers, and all of an HTTP request, may take to arrive. */
export const HTTP_HEADERS_MS_MAX = 10_000;
export const HTTP_REQUEST_MS_MAX = 60_000;

/** How long an HTTP connection may wait for its next request. */
export const HTTP_IDLE_MS_MAX = 60_000;

/** Records that one HTTP request writes or reads. */
export const HTTP_RECORDS_MAX = 10_000;

/** Headers of one record that is written by HTTP. */
export const HTTP_RECORD_HEADERS_MAX = 1_000;

/** Levels of arrays and objects in a record's value that is kept as its JSON. */
export const HTTP_JSON_DEPTH_MAX = 1_000;

/** Longest wait of an HTTP long poll. */
export const HTTP_WAIT_MS_MAX = 30_000;

/** Largest request body on the fast path. Larger ones go to Fastify. */
export const HTTP_FAST_PATH_BODY_BYTES_MAX = 1 * MiB;

/** Most log bytes encoded as JSON on the fast path. Larger reads go to Fastify. */
export const HTTP_FAST_PATH_READ_BYTES_MAX = 1 * MiB;

/** Largest batch built from the records of one event loop iteration, unless it has one record. */
export const HTTP_TURN_BATCH_BYTES_MAX = 512 * KiB;

/** Size of a buffer for a request's parsed records, and how many a thread keeps for reuse. */
export const HTTP_BLOCK_BUFFER_BYTES = 64 * KiB;
export const HTTP_BLOCK_BUFFERS_MAX = 64;

/** Bytes of a stream that wait in the socket layer: file ranges, which take no memory. */
export const HTTP_STREAM_AHEAD_BYTES = 12 * MiB;

/** A stream is closed if its client reads nothing for this long. */
export const HTTP_STREAM_STALL_MS_MAX = 60_000;

/** Event streams of one node: each waits at a leader, which may be another node. */
export const HTTP_EVENT_STREAMS_MAX = 1_000;

/** Bytes an event stream may have waiting to be sent before nothing more is read for it. */
export const HTTP_EVENT_BYTES_MAX = 256 * KiB;

/** Keep-alive interval of an idle event stream. */
export const HTTP_EVENT_HEARTBEAT_MS = 15_000;

/** An event stream is closed if its client reads nothing for this long. */
export const HTTP_EVENT_STALL_MS_MAX = 60_000;

/** Consumer instances that live on one node. */
export const HTTP_CONSUMERS_MAX = 1_000;

/** An idle consumer instance is deleted after this long. */
export const HTTP_CONSUMER_IDLE_MS = 300_000;

/** Queued requests per consumer instance. */
export const HTTP_CONSUMER_REQUESTS_MAX = 16;

/** Key and value bytes per response of a consumer instance. */
export const HTTP_CONSUMER_BYTES_MAX = 16 * MiB;

/** Topics of one subscription, partitions of one assignment. */
export const HTTP_CONSUMER_PARTITIONS_MAX = 1_000;
