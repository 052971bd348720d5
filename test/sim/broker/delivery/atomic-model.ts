/**
 * D12: the reference model of atomic commits. A transaction acknowledges some inputs, and sends the
 * number of each to every output partition. The model sees only what those have committed.
 */
import { iterateRecords, type LogRecord } from '#src/records/records.js';
import { Violation, type World } from '../../world.js';
import { CommitTracker } from '../commit-tracker.js';

export const INPUT = { name: 'input', partitions: 2 };
export const OUTPUT = { name: 'output', partitions: 2 };

export type Transaction = {
  readonly serial: number;
  readonly inputs: readonly number[];
  /** By output partition, how many of its sends are there. */
  readonly storedCounts: number[];
  outcome: 'committed' | 'aborted' | 'unknown';
};

export class AtomicModel {
  /** By output partition. */
  readonly commits: readonly CommitTracker[];
  readonly #world: World;
  readonly #transactions: Transaction[] = [];
  /** By input, the transaction that is known to have committed with it. */
  readonly #processedBy = new Map<number, Transaction>();

  constructor(world: World) {
    this.#world = world;
    this.commits = Array.from({ length: OUTPUT.partitions }, (_, partition) => {
      return new CommitTracker(`${OUTPUT.name}-${partition}`, (batch) => {
        for (const record of iterateRecords(batch, 0)) this.#onStored(partition, record);
      });
    });
  }

  begin(inputs: readonly number[]): Transaction {
    const serial = this.#transactions.length;
    const storedCounts = this.commits.map(() => 0);
    const transaction: Transaction = { serial, inputs, storedCounts, outcome: 'unknown' };
    this.#transactions.push(transaction);
    return transaction;
  }

  /** From a response, or from a send that has appeared. */
  reveal(transaction: Transaction, outcome: 'committed' | 'aborted'): void {
    const { serial, inputs } = transaction;
    if (transaction.outcome === outcome) return;
    forbid(transaction.outcome !== 'unknown', `transaction ${serial} commits and aborts`);
    transaction.outcome = outcome;
    for (const input of outcome === 'committed' ? inputs : []) {
      const other = this.#processedBy.get(input)?.serial;
      forbid(other !== undefined, `transactions ${other} and ${serial} commit input ${input}`);
      this.#processedBy.set(input, transaction);
    }
  }

  whyIncomplete(inputCount: number): string | undefined {
    for (let input = 0; input < inputCount; input++) {
      const transaction = this.#processedBy.get(input);
      if (transaction === undefined) return `input ${input} is not processed`;
      const { serial, inputs, storedCounts } = transaction;
      if (Math.min(...storedCounts) < inputs.length) return `transaction ${serial} lacks a send`;
    }
    return undefined;
  }

  #onStored(partition: number, { offset, key, value }: LogRecord): void {
    const [serial, input] = [key, value].map((bytes) =>
      Number(Buffer.from(bytes ?? []).toString()),
    );
    const transaction = this.#transactions[serial as number];
    if (transaction === undefined) throw new Violation('K2', `no client sent record ${offset}`);
    this.#world.note(`log output-${partition}@${offset} input ${input} by ${serial}`);
    const count = transaction.storedCounts[partition] as number;
    forbid(transaction.inputs[count] !== input, `transaction ${serial} repeats or reorders a send`);
    transaction.storedCounts[partition] = count + 1;
    this.reveal(transaction, 'committed');
  }
}

function forbid(isViolated: boolean, message: string): void {
  if (isViolated) throw new Violation('D12', message);
}
