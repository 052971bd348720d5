/** A broker registers its listeners once the feature level allows it. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { systemClock } from '#src/base/clock.js';
import { applyRecord, EMPTY_IMAGE } from '#src/control/image/image.js';
import type { MetadataRecord, RegisterBrokerRecord } from '#src/control/image/records.js';
import { Membership } from '#src/control/membership.js';
import { LograftError } from '#src/base/errors.js';
import { silentLogger } from '#src/observability/logger.js';
import { registerRecord, unfenceRecord } from './fixtures.js';

test('listeners are withheld from an older controller, then sent until they are stored', () => {
  const { kind: _kind, nodeId, directoryId, ...broker } = registerRecord(1) as RegisterBrokerRecord;
  const listeners = [{ name: 'external', protocol: 'kafka', tls: false, advertised: broker.kafka }];
  const sent: string[] = [];
  const membership = new Membership({
    self: { nodeId, directoryId },
    broker: { ...broker, listeners },
    heartbeatIntervalMs: 1,
    featureLevelMax: 3,
    clock: systemClock,
    controllerId: () => 2,
    appliedOffset: () => 0,
    register: (op, done) => {
      sent.push('listeners' in op ? 'listeners' : 'registration');
      done(new LograftError('TIMED_OUT', 'no response'));
    },
    sendHeartbeat: (_to, { isReady }) => sent.push(isReady ? 'ready' : 'not ready') > 0,
    onState: () => undefined,
    soon: () => undefined,
    logger: silentLogger,
  });
  membership.setReady(true);
  let [image, nowMs] = [EMPTY_IMAGE, 0];
  const after = (...records: MetadataRecord[]): string[] => {
    for (const record of records) image = applyRecord(image, record);
    membership.onImage(image);
    nowMs += 60_000;
    membership.tick(nowMs);
    return sent.splice(0);
  };
  assert.equal(after({ kind: 'feature-level', level: 2 }), ['registration']);
  assert.equal(after(registerRecord(1), unfenceRecord(1)), ['ready']);
  assert.equal(after({ kind: 'feature-level', level: 3 }), ['listeners', 'ready']);
  assert.equal(after(), ['listeners', 'ready']);
  assert.equal(after({ kind: 'broker-listeners', nodeId, listeners }), ['ready']);
  assert.equal(after(registerRecord(1)), ['listeners', 'not ready'], 'a fenced broker waits');
});

test.run();
