/** A topic's effective configs, with its own settings first, and the forms that change them. */
import type { JSX } from 'preact';
import type {
  TopicConfig,
  TopicConfigs,
} from '../../frontend/http/handlers/browse/browse-types.js';
import { api } from '../api/client.js';
import { useResource } from '../api/use-resource.js';
import { useQuery } from '../router.js';
import { ActionButton } from '../ui/dialog.js';
import { Field, SearchBox, textOf } from '../ui/form.js';
import { formatBytes, formatDuration } from '../ui/format.js';
import { Panel } from '../ui/page.js';
import { Empty, Loaded, Note } from '../ui/states.js';
import { type Column, Table } from '../ui/table.js';
import { Badge, Name } from '../ui/text.js';
import { path } from '../url.js';
import { configValue, unitOf } from './inputs.js';
import { TopicFrame, type TopicProps } from './topic-frame.js';

const SOURCES: Readonly<Record<string, string>> = {
  DYNAMIC_TOPIC_CONFIG: 'topic',
  DYNAMIC_BROKER_CONFIG: 'broker',
  DYNAMIC_DEFAULT_BROKER_CONFIG: 'cluster',
  STATIC_BROKER_CONFIG: 'cluster.yml',
};
const UNIT_HINTS = {
  ms: 'Milliseconds, or a duration such as 7d.',
  bytes: 'Bytes, or a size such as 1GiB.',
};
const CAN_DELETE_MESSAGES = /^(retention\.|cleanup\.policy)/;

const isOwn = ({ source }: TopicConfig): boolean => source === 'DYNAMIC_TOPIC_CONFIG';

export function TopicConfigsPage({ params: { topic = '' } }: TopicProps): JSX.Element {
  const url = path`/topics/${topic}/configs`;
  const resource = useResource<TopicConfigs>(url);
  const search = useQuery('q')[0].toLowerCase();
  const columns: Column<TopicConfig>[] = [
    {
      title: 'Config',
      cell: ({ name, description }) => (
        <>
          <strong class="config-name">{name}</strong>
          <div class="muted wide-only">{description}</div>
        </>
      ),
    },
    { title: 'Value', cell: ({ name, value }) => <Value name={name} value={value} /> },
    {
      title: 'Source',
      isSecondary: true,
      cell: (c) => (
        <Badge tone={isOwn(c) ? 'info' : 'neutral'}>{SOURCES[c.source] ?? 'default'}</Badge>
      ),
    },
    { title: 'Actions', cell: (config) => <ConfigActions url={url} config={config} /> },
  ];
  return (
    <TopicFrame topic={topic} tab="Configs">
      <Panel title="Configs" actions={<SearchBox label="Search configs" />}>
        <Loaded resource={resource}>
          {({ configs }) => (
            <Table
              label="Configs"
              columns={columns}
              rows={configs
                .filter(({ name, description }) =>
                  `${name} ${description}`.toLowerCase().includes(search),
                )
                .sort(
                  (a, b) => Number(isOwn(b)) - Number(isOwn(a)) || a.name.localeCompare(b.name),
                )}
              rowKey={({ name }) => name}
              empty={<Empty title="No config matches" />}
            />
          )}
        </Loaded>
      </Panel>
    </TopicFrame>
  );
}

function Value({ name, value }: Pick<TopicConfig, 'name' | 'value'>): JSX.Element {
  const number = Number(value);
  const unit = number >= 1_000 && number < Number.MAX_SAFE_INTEGER ? unitOf(name) : null;
  return (
    <span class="config-value">
      <Name value={value} />{' '}
      {unit && (
        <span class="muted time">({(unit === 'ms' ? formatDuration : formatBytes)(number)})</span>
      )}
    </span>
  );
}

function ConfigActions(props: { readonly url: string; readonly config: TopicConfig }): JSX.Element {
  const { name, value, defaultValue, choices, description } = props.config;
  const change = async (to: string | null): Promise<string> => {
    await api.patch(props.url, { configs: { [name]: to } });
    return `${to === null ? 'Reset' : 'Changed'} ${name}.`;
  };
  const unit = unitOf(name);
  const about = (
    <>
      <p>{description}</p>
      <p>
        Default: <Value name={name} value={defaultValue} />
      </p>
      {CAN_DELETE_MESSAGES.test(name) && <Note tone="warn">This change can delete messages.</Note>}
    </>
  );
  return (
    <div class="row">
      <ActionButton
        label="Edit"
        ariaLabel={`Edit ${name}`}
        title={name}
        submitLabel="Save"
        onSubmit={(form) => change(configValue(name, textOf(form, 'value')))}
      >
        {about}
        <Field
          label="Value"
          hint={choices ? `Choices: ${choices.join(', ')}` : unit && UNIT_HINTS[unit]}
        >
          <input name="value" defaultValue={value} autocomplete="off" />
        </Field>
      </ActionButton>
      {isOwn(props.config) && (
        <ActionButton
          label="Reset"
          ariaLabel={`Reset ${name}`}
          title={`Reset ${name}?`}
          submitLabel="Reset"
          onSubmit={() => change(null)}
        >
          {about}
        </ActionButton>
      )}
    </div>
  );
}
