/** The schemas of messages in requests and responses. */
import Type, { type TProperties, type TSchema } from 'typebox';
import { PRIORITY_MAX } from '../../../../delivery/attributes.js';
import { JSON_TYPE, NDJSON_TYPE } from '../../body/body.js';

export function nullable(schema: TSchema) {
  return Type.Union([schema, Type.Null()]);
}

export function optionalText(description: string) {
  return Type.Optional(Type.String({ description }));
}

export function optionalInteger(what: string, minimum: number, maximum: number) {
  const description = `must be ${what}, from ${minimum} to ${maximum}`;
  return Type.Optional(Type.Integer({ minimum, maximum, description }));
}

export function optionalDuration(what: string) {
  const description = `is ${what}, in milliseconds or like 30s or 5m`;
  return Type.Optional(Type.Union([Type.String(), Type.Number()], { description }));
}

export const MESSAGE_PARAMETERS = {
  key: optionalText('selects the partition, and the order with ordering=key'),
  id: optionalText('identifies the message for deduplication and lookup'),
  tag: optionalText('is matched by filter.tag'),
  priority: optionalInteger('a priority, highest first', 0, PRIORITY_MAX),
  delay: optionalDuration('the time until the message is due'),
  deliverAt: Type.Optional(
    Type.Union([Type.String(), Type.Number()], {
      description: 'is the due time, in milliseconds since 1970 or in ISO 8601 with a zone',
    }),
  ),
  ttl: optionalDuration('how long after its due time the message expires'),
  partition: Type.Optional(Type.Integer({ minimum: 0, description: 'must be a partition number' })),
};

const NewMessage = Type.Object({
  value: Type.Optional(Type.Unknown({ description: 'a string, or other JSON stored verbatim' })),
  valueEncoding: Type.Optional(Type.Enum(['utf8', 'base64', 'json'])),
  keyEncoding: Type.Optional(Type.Enum(['utf8', 'base64'])),
  headers: Type.Optional(Type.Unknown({ description: 'an object, or a list as reads return' })),
  ...MESSAGE_PARAMETERS,
});

export const MESSAGE_BODIES = {
  [JSON_TYPE]: Type.Union([Type.Array(NewMessage), Type.Unknown({ description: 'one value' })]),
  [NDJSON_TYPE]: NewMessage,
  '*/*': Type.String({ description: 'one value; its content type is stored as a header' }),
};

const Text = nullable(Type.String());
const Base64 = Type.Optional(Type.Literal('base64', { description: 'set if not valid UTF-8' }));

/** The response of `sendMessages`. */
export function messageList(fields: TProperties) {
  const message = Type.Object({
    id: Type.Optional(Type.String()),
    ...fields,
    tag: Type.Optional(Type.String()),
    priority: Type.Optional(Type.Integer()),
    key: Text,
    keyEncoding: Base64,
    value: Type.Unknown({ description: 'a string or null, unless valueEncoding is json' }),
    valueEncoding: Type.Optional(Type.Enum(['base64', 'json'])),
    headers: Type.Array(Type.Object({ key: Type.String(), value: Text, encoding: Base64 })),
  });
  return Type.Object({ messages: Type.Array(message) });
}
