/** What receive, peek and find report about a message in a partition. */
import Type from 'typebox';
import { readDeadLetter } from '../../../../delivery/moves/move-headers.js';
import type { LogRecord } from '../../../../records/records.js';
import type { MessageOutput } from '../../handlers/queue/message-json.js';
import { nullable, optionalInteger } from './message-schemas.js';

/** The messages that one request reads or settles. */
export const MESSAGES_MAX = 1_000;

export const READ_OPTIONS = {
  max: optionalInteger('a number of messages', 1, MESSAGES_MAX),
  raw: Type.Optional(Type.Boolean({ description: 'must be true to get JSON values as strings' })),
};

export const LOCATION = { partition: Type.Integer(), offset: Type.Integer() };

export const STORED_FIELDS = {
  ...LOCATION,
  timestamp: Type.Integer({ description: 'milliseconds since 1970' }),
  deadLetter: Type.Optional(
    Type.Object({
      reason: Type.String(),
      detail: nullable(Type.String()),
      attempts: Type.Integer(),
      origin: Type.Object({ topic: Type.String(), ...LOCATION, subscription: Type.String() }),
    }),
  ),
};

export function storedMessage(partition: number, record: LogRecord, more: object): MessageOutput {
  const { offset, timestamp, headers } = record;
  const deadLetter = readDeadLetter(headers) ?? undefined;
  return { fields: { partition, offset, timestamp, ...more, deadLetter }, content: record };
}
