/** Generated sections of docs/configuration.md, from the schema and the two registries. */
import { readFileSync } from 'node:fs';
import { parseClusterFile } from '#src/config/config-file.js';
import { DocumentSchema, NodeSchema } from '#src/config/config-schema.js';
import { packagedConfigFile } from '#src/config/defaults.js';
import { DYNAMIC_BROKER_CONFIGS, GROUP_CONFIGS } from '#src/config/dynamic-config-registry.js';
import { SECURITY_SECTIONS } from '#src/config/security-schema.js';
import { SETTING_SECTIONS, type SettingShape } from '#src/config/settings.js';
import { SUBSCRIPTION_CONFIGS } from '#src/config/subscription-configs.js';
import { TOPIC_CONFIGS, type TopicConfigInfo } from '#src/config/topic-config-registry.js';
import { code, type Sections, table } from './markdown.js';

const HEADER = ['Name', 'Default', 'Values', 'Description'];

export function configurationSections(): Sections {
  const file = packagedConfigFile();
  const { settings = {} } = parseClusterFile(file, readFileSync(file, 'utf8'), []).value;
  const packaged = new Map(Object.entries(settings));
  const sections = Object.entries(SETTING_SECTIONS).map(([title, shapes]) => {
    const rows = Object.entries<SettingShape>(shapes).map(([name, shape]) =>
      settingRow(name, shape, packaged.get(name) ?? shape.default),
    );
    return `### ${title}\n\n${table(HEADER, rows)}`;
  });
  return {
    'cluster keys': keyTable(DocumentSchema.properties),
    'node keys': keyTable(NodeSchema.properties),
    'security keys': keyTable(securityKeys()),
    'broker settings': sections.join('\n\n'),
    'dynamic broker configs': code(...[...DYNAMIC_BROKER_CONFIGS.keys()].sort()),
    'group configs': table(HEADER, GROUP_CONFIGS.map(topicConfigRow)),
    'topic configs': table(HEADER, TOPIC_CONFIGS.map(topicConfigRow)),
  };
}

export function queueSections(): Sections {
  return { 'subscription settings': table(HEADER, SUBSCRIPTION_CONFIGS.map(topicConfigRow)) };
}

function securityKeys(): object {
  const keys = Object.entries(SECURITY_SECTIONS).flatMap(([section, schema]) => {
    const [prefix, { properties }] =
      'items' in schema ? [`${section}[]`, schema.items] : [section, schema];
    return Object.entries(properties).map(([key, shape]) => [`${prefix}.${key}`, shape]);
  });
  return Object.fromEntries(keys);
}

function keyTable(properties: object): string {
  const rows = Object.entries(properties).map(([key, { description }]) => [code(key), description]);
  return table(['Key', 'Description'], rows);
}

function settingRow(name: string, shape: SettingShape, packaged: unknown): string[] {
  const note = packaged === shape.default ? '' : ` (packaged: ${code(packaged)})`;
  const values =
    shape.type === 'integer' || shape.type === 'number'
      ? range(shape.minimum ?? 0, shape.maximum ?? null)
      : code(...(shape.enum ?? [true, false]));
  return [code(name), code(shape.default) + note, values, shape.description];
}

function topicConfigRow(info: TopicConfigInfo): string[] {
  const fallback = info.brokerSetting ?? info.fixedDefault;
  const bounds = info.min === null ? info.type : range(info.min, info.max);
  const values = info.choices === null ? bounds : code(...info.choices);
  return [code(info.name), fallback ? code(fallback) : 'empty', values, info.doc];
}

function range(min: number, max: number | null): string {
  return max === null || max === Number.MAX_SAFE_INTEGER ? `≥ ${min}` : `${min} to ${max}`;
}
