/**
 * JMS message selectors (JMS 1.1, section 3.8.1) as tests of a record. Where the specification is
 * silent, they behave as ActiveMQ's. Pure.
 */
import { LograftError } from '../../base/errors.js';
import type { WorkBudget } from '../../base/work-budget.js';
import type { LogRecord } from '../../records/records.js';
import { GROUP_HEADER, headerReader, headerText, ID_HEADER } from '../attributes.js';
import {
  JMS_CORRELATION_ID_HEADER,
  JMS_DELIVERY_MODE_HEADER,
  JMS_DESTINATION_HEADER,
  JMS_MESSAGE_ID_HEADER,
  JMS_REPLY_TO_HEADER,
  JMS_TYPE_HEADER,
  readJmsNumbers,
  readPropertyTypes,
} from '../jms-headers.js';
import type { Verdict } from './evaluation.js';
import { compileSql } from './sql-parser.js';
import { filterError, tokenize } from './sql-tokens.js';
import { textOf, toBoolean, toNumber, type Value } from './sql-values.js';

export type SelectedRecord = Pick<LogRecord, 'timestamp' | 'headers'>;
export type Selector = (record: SelectedRecord, budget: WorkBudget) => Verdict;

const SELECTOR_CHARACTERS_MAX = 32_768;
/** ActiveMQ's way to have string properties converted like untyped ones. */
const CONVERT_PREFIX = 'convert_string_expressions:';
/** A record does not know how often it has been delivered. */
const DELIVERY_FIELDS = new Set(['JMSRedelivered', 'JMSXDeliveryCount']);
const EQUALITY = /^\s*([A-Za-z_$][\w$]*)\s*=\s*'([^']*)'\s*$/;

/** The header fields. Those of another protocol's record come from its own headers. */
const FIELDS = new Map<string, (record: SelectedRecord) => Value>([
  ['JMSMessageID', firstOf(JMS_MESSAGE_ID_HEADER, 'amqp-message-id', ID_HEADER)],
  ['JMSCorrelationID', firstOf(JMS_CORRELATION_ID_HEADER, 'amqp-correlation-id')],
  ['JMSType', firstOf(JMS_TYPE_HEADER, 'amqp-type')],
  ['JMSReplyTo', firstOf(JMS_REPLY_TO_HEADER)],
  ['JMSDestination', firstOf(JMS_DESTINATION_HEADER)],
  ['JMSXGroupID', firstOf(GROUP_HEADER, 'JMSXGroupID')],
  ['JMSXGroupSeq', ({ headers }) => toNumber(headerText(headers, 'JMSXGroupSeq')) ?? 0],
  ['JMSPriority', (record) => readJmsNumbers(record).priority],
  ['JMSTimestamp', (record) => readJmsNumbers(record).timestamp],
  ['JMSExpiration', (record) => readJmsNumbers(record).expiration],
  ['JMSDeliveryMode', deliveryModeOf],
]);

/** Returns null for a blank selector. Throws INVALID_REQUEST with the mistake's position. */
export function compileSelector(text: string): Selector | null {
  if (text.length > SELECTOR_CHARACTERS_MAX) {
    const message = `a selector may have at most ${SELECTOR_CHARACTERS_MAX} characters`;
    throw new LograftError('INVALID_REQUEST', message);
  }
  const converts = text.startsWith(CONVERT_PREFIX);
  const source = converts ? text.slice(CONVERT_PREFIX.length).padStart(text.length) : text;
  if (source.trim() === '') return null;
  for (const { kind, text: name, index } of tokenize(source, 'jms')) {
    if (kind !== 'name' || !DELIVERY_FIELDS.has(name)) continue;
    throw filterError(index, `${name} is not supported in a selector`);
  }
  const matches = compileSql(source, 'jms');
  return (record, budget) => {
    const properties = propertiesOf(record);
    if (!converts) return matches(properties, budget);
    return matches((name) => {
      const value = properties(name);
      return textOf(value) ?? value;
    }, budget);
  };
}

/**
 * The parts of a selector of the form `name = 'text'`, or null. It matches exactly the records
 * whose {@link stringProperty} is that text.
 */
export function equalityOf(selector: string): { name: string; text: string } | null {
  const [, name, text] = EQUALITY.exec(selector) ?? [];
  return name === undefined || text === undefined ? null : { name, text };
}

/** Null if the property is missing or has another type. */
export function stringProperty(record: SelectedRecord, name: string): string | null {
  return textOf(propertiesOf(record)(name));
}

function propertiesOf(record: SelectedRecord): (name: string) => Value {
  const header = headerReader(record.headers);
  let types: Map<string, string> | null | undefined;
  return (name) => {
    const field = FIELDS.get(name);
    if (field !== undefined) return field(record);
    const text = header(name);
    if (text === null) return null;
    if (types === undefined) types = readPropertyTypes(record.headers);
    return types === null ? text : typedValue(text, types.get(name));
  };
}

function typedValue(text: string, type: string | undefined): Value {
  switch (type) {
    case 'boolean':
      return toBoolean(text);
    case 'byte':
    case 'short':
    case 'int':
    case 'long':
      return toNumber(text);
    case 'float':
      return Math.fround(Number(text));
    case 'double':
      return Number(text);
    default:
      return { text };
  }
}

function firstOf(...names: readonly string[]): (record: SelectedRecord) => Value {
  return ({ headers }) => {
    for (const name of names) {
      const text = headerText(headers, name);
      if (text !== null) return { text };
    }
    return null;
  };
}

function deliveryModeOf({ headers }: SelectedRecord): Value {
  const mode = headerText(headers, JMS_DELIVERY_MODE_HEADER);
  return { text: mode === 'NON_PERSISTENT' ? mode : 'PERSISTENT' };
}
