/** What a coordinator's runtime reports to its host, and what a host reports to its node. */

export type Supervision = {
  /** How often a replay of the log is compared with the live state. 0 is never. */
  readonly verifyIntervalMs: number;
  /** A step has thrown. `subscription` names the subscription that this has suspended, if any. */
  onError(error: unknown, subscription?: object): void;
  /** A load has resolved records that contradict each other. */
  onRepaired(conflictCount: number): void;
};

/** A runtime without a host hides no exception from its caller. */
export const UNSUPERVISED: Supervision = {
  verifyIntervalMs: 0,
  onError: (error) => {
    throw error;
  },
  onRepaired: () => {},
};

/** Something that a coordinator cannot serve. These are fields of the node's status document. */
export type CoordinatorFault = {
  readonly kind: 'cannot-load' | 'suspended';
  /** The coordinator's internal topic and partition. */
  readonly topic: string;
  readonly partition: number;
  /** What is out of service, such as "group coordinator". */
  readonly what: string;
  readonly reason: string;
};
