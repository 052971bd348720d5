/** Requests to nsqd's HTTP API, with its responses. The conformance run replays them on nsqd. */
import * as assert from 'uvu/assert';
import { waitFor } from '../../../support/wait-for.js';

/** A response is its status and text, with an error's JSON reduced to its message. */
export type Step = readonly [request: string, response: string, body?: string];

type Counts = { depth: number; message_count: number; paused: boolean };
type Stats = { topics: (Counts & { channels: (Counts & { deferred_count: number })[] })[] | null };

const MIB = 'x'.repeat(2 ** 20);
const STATS = 'GET /stats?format=json&topic=t';
const VERBS = ['delete', 'empty', 'pause', 'unpause'];

export const TRANSCRIPT: readonly Step[] = [
  ['GET /ping', '200 OK'],
  ['GET /nothing', '404 NOT_FOUND'],
  ['GET /pub?topic=t', '405 METHOD_NOT_ALLOWED'],
  ...VERBS.flatMap((verb): Step[] => [
    [`POST /topic/${verb}`, '400 MISSING_ARG_TOPIC'],
    [`POST /topic/${verb}?topic=t`, '404 TOPIC_NOT_FOUND'],
    [`POST /topic/${verb}?topic=!`, verb === 'empty' ? '400 INVALID_TOPIC' : '404 TOPIC_NOT_FOUND'],
    [`POST /channel/${verb}?topic=t&channel=c`, '404 TOPIC_NOT_FOUND'],
  ]),
  ['POST /channel/create?topic=t&channel=c', '404 TOPIC_NOT_FOUND'],
  ['POST /channel/create?topic=!&channel=c', '400 INVALID_ARG_TOPIC'],
  ['POST /channel/create?topic=t', '400 MISSING_ARG_CHANNEL'],
  ['POST /channel/create?topic=t&channel=', '400 INVALID_ARG_CHANNEL'],
  ['POST /topic/create?topic=t', '200'],
  ['POST /topic/create?topic=t', '200'],
  ...VERBS.map(
    (verb): Step => [`POST /channel/${verb}?topic=t&channel=c`, '404 CHANNEL_NOT_FOUND'],
  ),
  ['POST /pub?topic=t', '400 MSG_EMPTY'],
  ['POST /pub', '400 MISSING_ARG_TOPIC', 'a'],
  ['POST /pub?topic=%zz', '400 INVALID_REQUEST', 'a'],
  [`POST /pub?topic=${'t'.repeat(65)}`, '400 INVALID_TOPIC', 'a'],
  ...['', '-1', '1s', '3600001'].map(
    (ms): Step => [`POST /pub?topic=t&defer=${ms}`, '400 INVALID_DEFER', 'a'],
  ),
  ['POST /mpub?topic=t', '413 MSG_TOO_BIG', `a\n${MIB}x\nb`],
  ['POST /mpub?topic=t&binary=true', '413 BAD_BODY', '\0\0\0\0'],
  ['POST /mpub?topic=t&binary=true', '413 BAD_BODY', '\0'],
  ['POST /mpub?topic=t&binary=true', '413 BAD_MESSAGE', '\0\0\0\x02\0\0\0\x01a\0\0\0\x02b'],
  ['POST /mpub?topic=t', '200 OK'],
  [STATS, '200 0 of 0'],
  ['POST /pub?topic=t&topic=ignored', '200 OK', MIB],
  ['POST /mpub?topic=t&binary=false', '200 OK', `\na\n\n${MIB}\nb`],
  ['POST /mpub?topic=t&binary', '200 OK', '\0\0\0\x02\0\0\0\x01\n\0\0\0\x01b'],
  [STATS, '200 6 of 6'],
  ['POST /topic/empty?topic=t', '200'],
  [STATS, '200 0 of 6'],
  ['POST /mpub?topic=t', '200 OK', 'a\nb\n'],
  ['POST /channel/create?topic=t&channel=c', '200'],
  [STATS, '200 0 of 8, 2+0'],
  ['POST /channel/create?topic=t&channel=d', '200'],
  ['POST /pub?topic=t&defer=3600000', '200 OK', 'a'],
  [STATS, '200 0 of 9, 2+1, 0+1'],
  ['POST /topic/empty?topic=t', '200'],
  ['POST /channel/pause?topic=t&channel=c', '200'],
  ['POST /topic/pause?topic=t', '200'],
  [STATS, '200 0 of 9 paused, 2+1 paused, 0+1'],
  ['POST /topic/unpause?topic=t', '200'],
  [`${STATS}&channel=c`, '200 0 of 9, 2+1 paused'],
  [`${STATS}&channel=e`, '200'],
  ['POST /channel/unpause?topic=t&channel=c', '200'],
  ['POST /channel/empty?topic=t&channel=c', '200'],
  ['POST /channel/delete?topic=t&channel=d', '200'],
  [STATS, '200 0 of 9, 0+0'],
  ['POST /topic/delete?topic=t', '200'],
  [STATS, '200'],
];

/** Sends the requests to the addresses in turn. */
export async function replay(
  addresses: readonly string[],
  steps: readonly Step[],
  headers: Record<string, string> = {},
): Promise<void> {
  for (const [i, [request, expected, body = null]] of steps.entries()) {
    const [method = '', path] = request.split(' ');
    const isStats = request.includes('/stats?format=json');
    const check = async () => {
      const response = await fetch(`http://${addresses[i % addresses.length]}${path}`, {
        method,
        body,
        headers,
      });
      let text = await response.text();
      if (!response.ok) text = JSON.parse(text).message;
      else if (isStats) text = summaryOf(JSON.parse(text));
      const actual = `${response.status} ${text}`.trim();
      assert.is(actual, expected, `step ${i}, ${request}: ${actual}`);
      if (path !== '/ping')
        assert.is(response.headers.get('x-nsq-content-type'), 'nsq; version=1.0');
      return true;
    };
    // Messages reach the channels asynchronously.
    await (isStats ? waitFor(expected, check) : check());
  }
}

/** `DEPTH of PUBLISHED` for a topic, and `DEPTH+DEFERRED` for each channel. */
function summaryOf({ topics }: Stats): string {
  const state = ({ paused }: Counts) => (paused ? ' paused' : '');
  const parts = (topics ?? []).flatMap((topic) => [
    `${topic.depth} of ${topic.message_count}${state(topic)}`,
    ...topic.channels.map((each) => `${each.depth}+${each.deferred_count}${state(each)}`),
  ]);
  return parts.join(', ');
}
