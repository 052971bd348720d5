/**
 * A broker's message id is its host and a 64-bit offset, in hexadecimal. Requests name a message by
 * that offset alone, so here it identifies the partition too:
 *
 *     0:1 partitionNumber:23 offset:40          (bits)
 *
 * Only the low bits of the record's offset are kept. That is unambiguous while a partition retains
 * fewer than 2^40 records.
 */
import { isIPv4, isIPv6 } from 'node:net';
import type { Offset } from '../../../base/units.js';

const OFFSET_BITS = 40n;
export const OFFSET_MODULUS = 2 ** 40;

/** Partition number 0 stands for a message that is not in its topic yet. */
export type BrokerOffset = { readonly partitionNumber: number; readonly offset: Offset };

export function writeBrokerOffset(bytes: Buffer, value: BrokerOffset, at: number): void {
  bytes.writeUIntBE(value.partitionNumber, at, 3);
  bytes.writeUIntBE(value.offset % OFFSET_MODULUS, at + 3, 5);
}

export function splitBrokerOffset(value: bigint): BrokerOffset {
  const offset = Number(BigInt.asUintN(Number(OFFSET_BITS), value));
  return { partitionNumber: Number(value >> OFFSET_BITS), offset };
}

/** The highest offset below `endOffset` that has these low bits. Negative if there is none. */
export function restoreOffset(lowBits: number, endOffset: Offset): Offset {
  return lowBits + Math.floor((endOffset - 1 - lowBits) / OFFSET_MODULUS) * OFFSET_MODULUS;
}

export function messageId(storeHost: Buffer, brokerOffset: BrokerOffset): string {
  const bytes = Buffer.allocUnsafe(storeHost.length + 8);
  writeBrokerOffset(bytes, brokerOffset, storeHost.copy(bytes));
  return bytes.toString('hex').toUpperCase();
}

/** Anything but an IP address becomes 0.0.0.0. */
export function encodeHost(host: string, port: number): Buffer {
  const plain = host.replace(/^::ffff:(\d+\.)|%.*/s, '$1');
  const address = isIPv4(plain) ? plain.split('.').map(Number) : ipv6Bytes(plain);
  return Buffer.from([...address, 0, 0, port >> 8, port & 0xff]);
}

/** `address:port`, where an IPv6 address has no brackets. */
export function formatHost(host: Buffer): string {
  const address = host.subarray(0, -4);
  const text =
    address.length === 4 ? address.join('.') : address.toString('hex').replace(/.{4}(?!$)/g, '$&:');
  return `${text}:${host.readUInt16BE(host.length - 2)}`;
}

function ipv6Bytes(host: string): Iterable<number> {
  if (!isIPv6(host)) return [0, 0, 0, 0];
  // The URL parser rewrites an embedded IPv4 address as two groups.
  const halves = new URL(`http://[${host}]`).hostname.slice(1, -1).split('::');
  const [head = '', tail = ''] = halves.map((half) =>
    half
      .split(':')
      .map((group) => group.padStart(4, '0'))
      .join(''),
  );
  return Buffer.from(head + tail.padStart(32 - head.length, '0'), 'hex');
}
