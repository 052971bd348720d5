/** Decides topology changes on an image, without a cluster. */
import * as assert from 'uvu/assert';
import { decide } from '#src/control/controller/decide.js';
import type { ClusterImage } from '#src/control/image/image.js';
import { isTopologyChange, type TopologyChange } from '#src/control/image/topology/changes.js';
import type { TopologyOutcome } from '#src/control/operations.js';
import { decisionContext, imageWithBrokers } from '../fixtures.js';
import { PUT_VHOST } from './topology-model.js';

export class TestController {
  image: ClusterImage = { ...imageWithBrokers(3), featureLevel: 3 };
  readonly #context = decisionContext();

  constructor(...changes: TopologyChange[]) {
    this.apply(PUT_VHOST, ...changes);
  }

  decide(change: TopologyChange): TopologyOutcome & { records: readonly Uint8Array[] } {
    assert.ok(isTopologyChange(change));
    const op = { kind: 'changeTopology', change } as const;
    const decision = decide(this.image, `r${this.image.appliedOffset}`, op, this.#context);
    this.image = decision.image;
    return { ...(decision.value as TopologyOutcome), records: decision.values };
  }

  apply(...changes: TopologyChange[]): void {
    for (const change of changes) assert.is(this.decide(change).message, null);
  }
}
