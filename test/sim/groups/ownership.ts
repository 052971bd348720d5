/**
 * Checks G1 and G3 without generations, which KIP-848 groups lack. Two members may both believe
 * that they own a partition, but only if one has been removed from the group. A successful offset
 * commit proves which one is valid, so the other's later offset commits must fail.
 */
import { Violation } from '../world.js';

/** One member's uninterrupted ownership of one partition. */
export type Claim = {
  readonly memberId: string;
  readonly topic: string;
  readonly partition: number;
  hasCommitted: boolean;
  lostTo: string | null;
};

export class Ownership {
  readonly claims = new Set<Claim>();

  claimsOn(topic: string, partition: number): Claim[] {
    return [...this.claims].filter((each) => each.topic === topic && each.partition === partition);
  }

  /** Call when the offset commit is sent, and call the result if it is acknowledged. */
  beginCommit(claim: Claim): () => void {
    const { memberId, topic, partition, lostTo } = claim;
    const rivals = this.claimsOn(topic, partition).filter((each) => each !== claim);
    return () => {
      if (lostTo !== null) {
        throw new Violation('G1', `${memberId} and ${lostTo} both own ${topic}-${partition}`);
      }
      claim.hasCommitted = true;
      for (const rival of rivals) rival.lostTo = memberId;
    };
  }
}
