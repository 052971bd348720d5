/** Runs callback-style operations concurrently and collects their results in request order. */

type Topic<T> = { readonly name: string; readonly partitions: readonly T[] };

/** Runs an operation for each partition of a request. */
export function gatherPartitions<Item, Result>(
  topics: readonly Topic<Item>[],
  run: (topic: string, item: Item, done: (result: Result) => void) => void,
  done: (topics: { name: string; partitions: Result[] }[]) => void,
): void {
  const results = topics.map(({ name, partitions }) => ({
    name,
    partitions: new Array<Result>(partitions.length),
  }));
  // Starts at one, so that synchronous results cannot complete it early.
  let waiting = 1;
  const settle = (): void => {
    waiting--;
    if (waiting === 0) done(results);
  };
  topics.forEach(({ name, partitions }, t) => {
    partitions.forEach((item, p) => {
      waiting++;
      run(name, item, (result) => {
        (results[t] as (typeof results)[number]).partitions[p] = result;
        settle();
      });
    });
  });
  settle();
}

/** Runs an operation for each element. */
export function gather<Item, Result>(
  items: readonly Item[],
  run: (item: Item, done: (result: Result) => void) => void,
  done: (results: Result[]) => void,
): void {
  const results = new Array<Result>(items.length);
  let waiting = items.length;
  if (waiting === 0) done(results);
  items.forEach((item, i) => {
    run(item, (result) => {
      results[i] = result;
      waiting--;
      if (waiting === 0) done(results);
    });
  });
}

/** Removes duplicate topics and partitions from a request. */
export function distinctPartitions(
  named: Iterable<readonly [topic: string, partitions: readonly number[]]>,
): Topic<number>[] {
  const found = new Map<string, Set<number>>();
  for (const [name, partitions] of named) {
    const distinct = found.get(name) ?? new Set<number>();
    for (const partition of partitions) distinct.add(partition);
    found.set(name, distinct);
  }
  return Array.from(found, ([name, partitions]) => ({ name, partitions: [...partitions] }));
}
