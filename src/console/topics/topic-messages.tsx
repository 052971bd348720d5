/**
 * The message browser. The URL holds the search and the open message. With only a partition and an
 * offset, it is the link to one message.
 */
import type { JSX } from 'preact';
import { useState } from 'preact/hooks';
import type { SearchRequest } from '../../frontend/http/handlers/browse/browse-types.js';
import { navigate, type Route, updateQuery, useRoute } from '../router.js';
import { Field } from '../ui/form.js';
import { formatTime } from '../ui/format.js';
import { ErrorNote } from '../ui/states.js';
import { hexToBase64 } from './inputs.js';
import { MessageDetail } from './message-detail.js';
import { MessagePages, MessageTail } from './message-results.js';
import { TopicFrame, type TopicProps } from './topic-frame.js';
import './topics.css';

const STARTS = {
  newest: 'Newest',
  oldest: 'Oldest',
  offset: 'Offset',
  time: 'Time',
  live: 'Live tail',
};

type Search = Route['query'];

export function TopicMessages({ params: { topic = '' } }: TopicProps): JSX.Element {
  const route = useRoute();
  const { open, ...query } = route.query;
  const { partition, offset, time, isolation } = query;
  const from = query['from'] ?? (offset ? 'offset' : time ? 'time' : 'newest');
  const search = { ...query, from };
  const isLink = partition && offset && query['from'] === undefined;
  const [openPartition, openOffset] = open?.split(':') ?? (isLink ? [partition, offset] : []);
  const [runs, setRuns] = useState(0);
  const onSearch = (next: Search): void => {
    navigate(route.path, next);
    setRuns(runs + 1);
  };
  const key = JSON.stringify([topic, Object.entries(search).sort()]);
  return (
    <TopicFrame topic={topic} tab="Messages">
      <SearchForm search={search} onSearch={onSearch} />
      <Results key={key + runs} topic={topic} search={search} />
      {openPartition && openOffset && (
        <MessageDetail
          topic={topic}
          partition={openPartition}
          offset={openOffset}
          isolation={isolation}
          onClose={() => updateQuery({ from, open: null })}
        />
      )}
    </TopicFrame>
  );
}

function Results({ topic, search }: { readonly topic: string; readonly search: Search }) {
  const View = search['from'] === 'live' ? MessageTail : MessagePages;
  try {
    return <View topic={topic} request={requestOf(search)} />;
  } catch (error) {
    return <ErrorNote error={error as Error} />;
  }
}

function requestOf(search: Search): SearchRequest {
  const { from, partition, offset, time, key, keyFormat, contains, filter, isolation } = search;
  return {
    partition: partition ? Number(partition) : undefined,
    direction: from === 'newest' || from === 'live' ? 'backward' : 'forward',
    ...(from === 'offset' && { offset: Number(offset) }),
    ...(from === 'time' && { time: time ?? '' }),
    ...(key && keyFormat === 'hex'
      ? { key: hexToBase64('key', key), keyEncoding: 'base64' }
      : { key }),
    contains,
    filter,
    isolation: isolation as SearchRequest['isolation'],
  };
}

function SearchForm(props: { readonly search: Search; readonly onSearch: (s: Search) => void }) {
  const { search } = props;
  const [edits, setEdits] = useState({ of: '', values: {} as Search });
  // Edits belong to one URL, so that Back restores the form too.
  const url = JSON.stringify(search);
  const values = { ...search, ...(edits.of === url ? edits.values : {}) };
  const edit = (name: string, value: string) =>
    setEdits({ of: url, values: { ...values, [name]: value } });
  const bind = (name: string) => ({
    value: values[name] ?? '',
    onInput: ({ currentTarget }: { currentTarget: { value: string } }) =>
      edit(name, currentTarget.value),
  });
  const { from, offset = '', time = '', isolation } = values;
  const submit = (event: Event): void => {
    event.preventDefault();
    setEdits({ of: '', values: {} });
    props.onSearch({
      ...values,
      offset: from === 'offset' ? offset : '',
      // A link means the same instant in every time zone.
      time: from === 'time' ? new Date(time).toISOString() : '',
    });
  };
  return (
    <form class="row fields message-search" aria-label="Search messages" onSubmit={submit}>
      <Field label="Start from">
        <select {...bind('from')}>
          {Object.entries(STARTS).map(([value, label]) => (
            <option key={value} value={value}>
              {label}
            </option>
          ))}
        </select>
      </Field>
      {from === 'offset' && (
        <Field label="Offset">
          <input type="number" min={0} required {...bind('offset')} />
        </Field>
      )}
      {from === 'time' && (
        <Field label="Local time">
          <input
            type="datetime-local"
            step="any"
            required
            {...bind('time')}
            value={localTime(time)}
          />
        </Field>
      )}
      <Field label="Partition">
        <input type="number" min={0} placeholder="All" {...bind('partition')} />
      </Field>
      <Field label="Key equals">
        <input {...bind('key')} />
      </Field>
      {values['key'] && (
        <Field label="Key as">
          <select {...bind('keyFormat')}>
            <option value="">Text</option>
            <option value="hex">Hex</option>
          </select>
        </Field>
      )}
      <Field label="Key or value contains">
        <input {...bind('contains')} />
      </Field>
      <Field label="Header filter (SQL)">
        <input placeholder="region = 'eu' AND n > 5" {...bind('filter')} />
      </Field>
      <label class="toggle">
        <input
          type="checkbox"
          checked={Boolean(isolation)}
          onChange={() => edit('isolation', isolation ? '' : 'read_uncommitted')}
        />{' '}
        Uncommitted
      </label>
      <button type="submit">Search</button>
    </form>
  );
}

/** The value of a datetime-local input. What the user has typed has no zone, and stays as it is. */
function localTime(time: string): string {
  return time.endsWith('Z') ? formatTime(Date.parse(time)).replace(' ', 'T') : time;
}
