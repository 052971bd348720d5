/** When a link takes a relay, and when it returns to the direct route. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { RouteSelector } from '#src/replication/transport/relay/route-selector.js';

/** Passes ticks in which the peer is not heard and `relays` reply to every query. */
function pass(route: RouteSelector, ticks: number, relays: readonly number[]): void {
  for (let i = 0; i < ticks; i++) {
    if (route.tickUnheard()) for (const relay of relays) route.onReachable(relay);
  }
}

function probesUntilDirect(route: RouteSelector): number {
  let probes = 1;
  while (!route.onProbe(true)) probes++;
  return probes;
}

test('dials that began before another node reached the peer do not count', () => {
  const route = new RouteSelector();
  for (let i = 0; i < 5; i++) {
    assert.is(route.startDial(), null);
    pass(route, 20, i === 4 ? [2] : []);
    route.onDialFailed(null, true);
  }
  assert.is(route.startDial(), null);
  route.onDialFailed(null, true);
  assert.is(route.startDial(), 2);
});

test('one refused dial is not enough, two are', () => {
  const route = new RouteSelector();
  pass(route, 1, [2]);
  for (let i = 0; i < 2; i++) {
    assert.is(route.startDial(), null);
    route.onDialFailed(null, false);
  }
  assert.is(route.startDial(), 2);
});

test('silence is blamed on the route only while the replies keep coming', () => {
  const route = new RouteSelector();
  // A paused peer: the relay suspects it slightly later than this node.
  pass(route, 1, [2]);
  for (let i = 0; i < 40; i++) {
    pass(route, 1, []);
    assert.not(route.isRouteSilent);
  }
  pass(route, 14, [2]);
  assert.ok(route.isRouteSilent);
  route.tickHeard(true);
  assert.not(route.isRouteSilent);
});

test('after a relay fails, the direct route and the next relay are tried', () => {
  const route = new RouteSelector();
  pass(route, 1, [4, 2]);
  route.onAbandoned(null);
  const dials = Array.from({ length: 5 }, () => {
    const via = route.startDial();
    route.onDialFailed(via, false);
    return via;
  });
  assert.equal(dials, [2, null, 4, null, 2]);
});

test('a flapping route needs more consecutive probes, until it has been stable', () => {
  const route = new RouteSelector();
  for (const isPassed of [true, true, false]) assert.not(route.onProbe(isPassed));
  const needed = Array.from({ length: 5 }, () => probesUntilDirect(route));
  assert.equal(needed, [3, 6, 12, 24, 24]);
  for (let i = 0; i < 600; i++) route.tickHeard(true);
  assert.is(probesUntilDirect(route), 3);
});

test.run();
