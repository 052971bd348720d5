/** One limit on the unsettled messages of several push consumers, which take turns. */

export type PrefetchMember = {
  unsettledCount(): number;
  reservedCount(): number;
  /** Ends the member's long polls, which reserve credit. */
  interrupt(): void;
  wake(): void;
};

export class SharedPrefetch {
  /** In the order in which they get credit. */
  readonly #members = new Set<PrefetchMember>();
  #limit = Infinity;

  get isLimited(): boolean {
    return this.#limit < Infinity;
  }

  /** A member must then not reserve credit while it waits for messages. */
  get isContended(): boolean {
    return this.isLimited && this.#members.size > 1;
  }

  get excess(): number {
    return this.#sum((member) => member.unsettledCount()) - this.#limit;
  }

  get credit(): number {
    return -this.excess - this.#sum((member) => member.reservedCount());
  }

  setLimit(limit: number): void {
    this.#limit = limit;
    if (this.credit < 0 || this.isContended) this.#interrupt();
    this.wake();
  }

  add(member: PrefetchMember): void {
    this.#members.add(member);
    if (this.isContended) this.#interrupt();
  }

  delete(member: PrefetchMember): void {
    if (this.#members.delete(member) && this.isLimited) this.wake();
  }

  moveToEnd(member: PrefetchMember): void {
    if (this.isContended && this.#members.delete(member)) this.#members.add(member);
  }

  wake(): void {
    for (const member of this.#members) member.wake();
  }

  #interrupt(): void {
    for (const member of this.#members) member.interrupt();
  }

  #sum(countOf: (member: PrefetchMember) => number): number {
    let sum = 0;
    if (this.isLimited) for (const member of this.#members) sum += countOf(member);
    return sum;
  }
}
