/**
 * The frames of RocketMQ's remoting protocol. Integers are big-endian.
 *
 *     frame          length:4 format:1 headerLength:3 header body
 *     format 0       a JSON object with the fields below
 *     format 1       code:2 language:1 version:2 opaque:4 flag:4 remarkLength:4 remark
 *                    fieldsLength:4 { keyLength:2 key valueLength:4 value }
 */
import { isRecord } from '../../../base/checks.js';
import { LograftError } from '../../../base/errors.js';

export const RESPONSE_FLAG = 1;
export const ONE_WAY_FLAG = 2;
/** Properties have at most 32 KiB, and JSON needs up to six bytes for each. */
const HEADER_BYTES_MAX = 256 * 1024;
const BINARY_FIXED_BYTES = 21;
/** RocketMQ 5.3.3 in the numbering of its clients. */
const VERSION = 479;
/** By their codes in format 1. Clients cannot parse other names. */
const LANGUAGES = 'JAVA CPP DOTNET PYTHON DELPHI ERLANG RUBY OTHER HTTP GO PHP'.split(' ');

export type Command = {
  readonly isBinary: boolean;
  readonly code: number;
  readonly language: string;
  readonly version: number;
  /** The request id, which the response repeats. */
  readonly opaque: number;
  readonly flag: number;
  readonly fields: ReadonlyMap<string, string>;
  readonly body: Buffer;
};

export type Content = {
  readonly code?: number;
  readonly remark?: string;
  readonly fields?: Readonly<Record<string, string | number>>;
  readonly body?: Uint8Array | string;
};

/** Sends a one-way request to a client. */
export type Notify = (content: Content) => void;

type Envelope = Pick<Command, 'isBinary' | 'opaque' | 'flag'>;

/** `frame` excludes its length, and the body is a view of it. Throws CORRUPT. */
export function decodeCommand(frame: Buffer): Command {
  if (frame.length < 4) malformed('the frame is too short');
  const headerEnd = 4 + frame.readUIntBE(1, 3);
  if (headerEnd > frame.length) malformed('the header is longer than its frame');
  if (headerEnd > HEADER_BYTES_MAX) malformed(`the header has over ${HEADER_BYTES_MAX} bytes`);
  const body = frame.subarray(headerEnd);
  if (frame[0] === 0) return decodeJson(frame.toString('utf8', 4, headerEnd), body);
  if (frame[0] === 1) return decodeBinary(frame.subarray(4, headerEnd), body);
  return malformed(`unknown header format ${frame[0]}`);
}

/** The frame up to its body, which has `bodyBytes`. */
export function encodeHead(envelope: Envelope, content: Content, bodyBytes: number): Buffer {
  const head = envelope.isBinary ? binaryHead(envelope, content) : jsonHead(envelope, content);
  head.writeInt32BE(head.length - 4 + bodyBytes, 0);
  head[4] = envelope.isBinary ? 1 : 0;
  head.writeUIntBE(head.length - 8, 5, 3);
  return head;
}

function decodeJson(text: string, body: Buffer): Command {
  let header: unknown;
  try {
    header = JSON.parse(text);
  } catch {
    malformed('the header is not JSON');
  }
  if (!isRecord(header)) malformed('the header is not an object');
  const { code, version = 0, opaque = 0, flag = 0, extFields } = header;
  if (!isInt32(code) || !isInt32(version) || !isInt32(opaque) || !isInt32(flag)) {
    malformed('code, version, opaque and flag must be 32-bit integers');
  }
  const fields = new Map<string, string>();
  if (isRecord(extFields)) {
    for (const key in extFields) {
      const value = extFields[key];
      // Some clients do not quote numbers.
      if (typeof value !== 'object') fields.set(key, String(value));
    }
  }
  const language = LANGUAGES.find((name) => name === header['language']) ?? 'OTHER';
  return { isBinary: false, code, language, version, opaque, flag, fields, body };
}

function decodeBinary(header: Buffer, body: Buffer): Command {
  if (header.length < BINARY_FIXED_BYTES) malformed('the header is too short');
  let at = 13;
  const take = (lengthBytes: 2 | 4): Buffer => {
    const start = at + lengthBytes;
    at = start > header.length ? Infinity : start + header.readUIntBE(at, lengthBytes);
    if (at > header.length) malformed('a field is longer than its header');
    return header.subarray(start, at);
  };
  take(4);
  const { length } = take(4);
  const end = at;
  const fields = new Map<string, string>();
  for (at = end - length; at < end; ) fields.set(take(2).toString(), take(4).toString());
  return {
    isBinary: true,
    code: header.readInt16BE(0),
    language: LANGUAGES[header.readUInt8(2)] ?? 'OTHER',
    version: header.readInt16BE(3),
    opaque: header.readInt32BE(5),
    flag: header.readInt32BE(9),
    fields,
    body,
  };
}

function jsonHead({ opaque, flag }: Envelope, { code = 0, remark, fields }: Content): Buffer {
  const extFields: Record<string, string> = {};
  for (const key in fields) extFields[key] = String(fields[key]);
  const header = { code, language: 'JAVA', version: VERSION, opaque, flag, remark, extFields };
  const text = JSON.stringify(header);
  const head = Buffer.allocUnsafe(8 + Buffer.byteLength(text));
  head.write(text, 8);
  return head;
}

function binaryHead({ opaque, flag }: Envelope, content: Content): Buffer {
  const { code = 0, remark = '', fields = {} } = content;
  const entries = Object.entries(fields).map(([key, value]) => [key, String(value)] as const);
  const fieldsBytes = entries.reduce((sum, [k, v]) => sum + 6 + Buffer.byteLength(k + v), 0);
  const head = Buffer.alloc(8 + BINARY_FIXED_BYTES + Buffer.byteLength(remark) + fieldsBytes);
  head.writeInt16BE(code, 8);
  head.writeInt16BE(VERSION, 11);
  head.writeInt32BE(opaque, 13);
  let at = head.writeInt32BE(flag, 17);
  const put = (text: string, lengthBytes: 2 | 4): void => {
    const length = head.write(text, at + lengthBytes);
    at = head.writeUIntBE(length, at, lengthBytes) + length;
  };
  put(remark, 4);
  at = head.writeInt32BE(fieldsBytes, at);
  for (const [key, value] of entries) {
    put(key, 2);
    put(value, 4);
  }
  return head;
}

function isInt32(value: unknown): value is number {
  return typeof value === 'number' && (value | 0) === value;
}

function malformed(reason: string): never {
  throw new LograftError('CORRUPT', reason);
}
