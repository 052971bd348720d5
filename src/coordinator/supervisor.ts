/** What the coordinator hosts of one shard share, and the list of their faults. Shard thread. */
import type { ReportError } from '../observability/contained-errors.js';
import type { Repair } from '../observability/repairs.js';
import type { CoordinatorFault } from './supervision.js';

export type SupervisorOptions = {
  readonly verifyIntervalMs: number;
  readonly reportError: ReportError;
  readonly onRepair: (repair: Repair) => void;
  /** Receives all current faults whenever they change. */
  readonly onFaults: (faults: readonly CoordinatorFault[]) => void;
};

export class CoordinatorSupervisor {
  readonly options: SupervisorOptions;
  /** By the host's topic. */
  readonly #faults = new Map<string, readonly CoordinatorFault[]>();

  constructor(options: SupervisorOptions) {
    this.options = options;
  }

  get faults(): CoordinatorFault[] {
    return [...this.#faults.values()].flat();
  }

  setFaults(topic: string, faults: readonly CoordinatorFault[]): void {
    const before = this.#faults.get(topic) ?? [];
    if (before.length + faults.length === 0) return;
    if (JSON.stringify(before) === JSON.stringify(faults)) return;
    this.#faults.set(topic, faults);
    this.options.onFaults(this.faults);
  }
}
