/** Raft messages as the plain values that they are on the wire, for tests that change one. */
import { PEER_VERSIONS } from '#src/replication/transport/peer-version.js';
import { readMessage, writeMessage } from '#src/replication/transport/raft-wire.js';
import type { RaftMessage } from '#src/raft/messages.js';
import { WireReader } from '#src/replication/transport/wire-reader.js';
import { WireWriter } from '#src/replication/transport/wire-writer.js';
import { Packr } from 'msgpackr';
import { FROM, TO } from '../raft-values.js';

const packr = new Packr({ useRecords: false });

export function bytesOf(message: RaftMessage): Buffer {
  const out = new WireWriter();
  writeMessage(out, message, PEER_VERSIONS.highest);
  return Buffer.from(out.bytes);
}

/** What any msgpack reader takes them for. */
export function valuesOf(message: RaftMessage): unknown[] {
  return packr.unpack(bytesOf(message)) as unknown[];
}

export function messageIn(bytes: Uint8Array): RaftMessage | null {
  return readMessage(new WireReader(bytes, 0, bytes.length), FROM, TO, PEER_VERSIONS.highest);
}

/** The message that these values are; null when they are none. */
export function messageOf(values: unknown): RaftMessage | null {
  return messageIn(packr.pack(values));
}
