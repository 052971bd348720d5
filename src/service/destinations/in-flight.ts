/** Counts unfinished operations, so that a caller can wait for the earlier ones only. */

type Group = { count: number; onEmpty: () => void; readonly end: () => void };

export class InFlight {
  #group = newGroup();
  #earlier: Promise<void> = Promise.resolve();

  /** Returns the function to call, once, when the operation has finished. */
  start(): () => void {
    this.#group.count++;
    return this.#group.end;
  }

  /** Resolves once the operations that started before this call have finished. */
  finished(): Promise<void> {
    const group = this.#group;
    if (group.count === 0) return this.#earlier;
    this.#group = newGroup();
    const emptied = new Promise<void>((resolve) => {
      group.onEmpty = resolve;
    });
    this.#earlier = this.#earlier.then(() => emptied);
    return this.#earlier;
  }
}

function newGroup(): Group {
  const group: Group = {
    count: 0,
    onEmpty: () => {},
    end: () => {
      if (--group.count === 0) group.onEmpty();
    },
  };
  return group;
}
