/** Samples of the records and calls of MQTT sessions and retained messages. */
import {
  type Connect,
  type Progress,
  SESSION_METHOD,
  type SessionCall,
  type SessionRequest,
  type SessionResult,
  type SessionUpdate,
  TAKEOVER_METHOD,
} from '#src/delivery/mqtt/session-calls.js';
import { encodeSessionChange, type SessionChange } from '#src/delivery/mqtt/session-records.js';
import { contentOf, type Session, SessionStore } from '#src/delivery/mqtt/session-store.js';
import {
  RETAINED_METHOD,
  type RetainedCall,
  type RetainedResult,
} from '#src/delivery/retained/retained-calls.js';
import { RetainedStateMachine } from '#src/delivery/retained/retained-state-machine.js';
import { SESSION_HEADERS } from '#src/service/mqtt/session-headers.js';

const owner = {
  ownerId: 'o',
  process: { nodeId: 1, incarnation: 'i', metadataOffset: 2 },
  sequence: 3,
};
const connect: Connect = {
  kind: 'connect',
  clientId: 'c',
  connectionId: 4,
  principal: 'User:a',
  isCleanStart: false,
  isForced: true,
  expiryMs: 50,
  will: { body: 'AA==', isRetained: true, delayMs: 6, host: '::1' },
  logId: 'l',
};
const progress: Progress = {
  kind: 'progress',
  position: 7,
  settled: [1],
  inFlight: [{ packetId: 2, qos: 2, offset: -1, retainedName: 'a', isReleased: true }],
  released: [3],
  received: [{ packetId: 4, id: 'x' }],
};
const options = { isNoLocal: true, isRetainAsPublished: false, identifier: 9 };
const updates: SessionUpdate[] = [
  { kind: 'subscribe', subscriptions: [{ pattern: 'a/#', qos: 1, ...options, startOffset: 8 }] },
  { kind: 'unsubscribe', patterns: ['b'] },
  progress,
  { kind: 'disconnect', hasWill: true, expiryMs: 60 },
];

export function mqttSessionSamples() {
  const changes: SessionChange[] = [
    { kind: 'owner', ...owner },
    { ...connect, ownerId: 'o', atMs: 100 },
    { ...connect, clientId: 'd', ownerId: 'o', atMs: 100 },
    ...updates.map((update) => ({ ...update, clientId: 'c', atMs: 200 })),
  ];
  const store = new SessionStore();
  for (const change of changes) store.apply(change);
  changes.push(
    { kind: 'expire', clientId: 'c' },
    { kind: 'will-sent', sessionEpoch: 1 },
    { kind: 'owner-gone', ownerId: 'o' },
  );
  const ref = { clientId: 'c', sessionEpoch: 1 };
  const request: SessionRequest = {
    ...owner,
    calls: [connect, { ...progress, ...ref }, { kind: 'verify', isListing: true }],
  };
  const content = contentOf(store.sessions.get('c') as Session);
  const results: SessionResult[] = [
    { kind: 'connected', sessionEpoch: 1, isPresent: true, ...content },
    { kind: 'held', ownerId: 'o', sessionEpoch: 1 },
    { kind: 'verified', count: 1, epochs: [1] },
    ...(['ok', 'fenced', 'foreign', 'full'] as const).map((kind) => ({ kind })),
  ];
  return {
    records: changes.map((change) => String(encodeSessionChange(change).value)),
    snapshot: JSON.stringify(store.snapshot()),
    headers: SESSION_HEADERS.join(),
    [SESSION_METHOD.name]: [request, ...results].map((each) => JSON.stringify(each)),
    [TAKEOVER_METHOD.name]: ref,
  };
}

/** Feature level 4. */
export function willOrderSamples() {
  const ref = { clientId: 'c', sessionEpoch: 2 };
  const store = new SessionStore();
  const plan: SessionChange = { kind: 'will-plan', sessionEpochs: [1], plan: 'AA==' };
  store.apply({ ...connect, ownerId: 'o', atMs: 100 });
  store.apply({ kind: 'disconnect', clientId: 'c', hasWill: true, expiryMs: 0, atMs: 200 });
  store.apply(plan);
  const changes: SessionChange[] = [plan, { kind: 'will-plan-done' }];
  const content = { position: 0, subscriptions: [], inFlight: [], received: [] };
  const sessionCalls: (SessionCall | SessionResult)[] = [
    { kind: 'verify', isListing: false, awaited: [ref] },
    { kind: 'verified', count: 1, epochs: null, blocked: [2] },
    { kind: 'connected', sessionEpoch: 2, isPresent: false, hasEarlierWill: true, ...content },
  ];
  const retainedCalls: (RetainedCall | RetainedResult)[] = [
    { kind: 'fence', writer: 1 },
    { kind: 'set-fenced', writer: 1, token: 't', changes: [{ name: 'a', body: null }] },
    { kind: 'token', token: 't' },
    { kind: 'fenced' },
  ];
  return {
    records: changes.map((change) => String(encodeSessionChange(change).value)),
    snapshot: JSON.stringify(store.snapshot(true)),
    [SESSION_METHOD.name]: sessionCalls.map((each) => JSON.stringify(each)),
    [RETAINED_METHOD.name]: retainedCalls.map((each) => JSON.stringify(each)),
  };
}

export function retainedSamples() {
  const body = Buffer.from('b');
  const { key, value } = RetainedStateMachine.prototype.encode({ name: 'a/b', body });
  const calls: (RetainedCall | RetainedResult)[] = [
    { kind: 'set', name: 'a', body },
    { kind: 'find', pattern: '#', from: 'a' },
    { kind: 'page', bodies: [body], next: 'b' },
    { kind: 'stored' },
    { kind: 'full' },
  ];
  const encoded = calls.map((call) => JSON.stringify(call));
  return { record: `${key} ${value}`, [RETAINED_METHOD.name]: encoded };
}
