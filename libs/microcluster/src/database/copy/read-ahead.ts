/** Prefetches the next item while the current one is being processed. */

/**
 * Yields the items of `source`, fetching one item ahead. Leaving the loop closes `source` after the pending item.
 *
 * @throws the error of `source`, after all items that preceded it
 */
export async function* readAhead<Item>(
  source: AsyncIterable<Item>,
): AsyncGenerator<Item, void, undefined> {
  const items = source[Symbol.asyncIterator]();
  const fetch = (): Promise<IteratorResult<Item, unknown>> => {
    const next = items.next();
    // Prevent an unhandled rejection, because this promise is awaited later, or never.
    next.catch(() => undefined);
    return next;
  };
  try {
    for (let next = fetch(); ;) {
      const { done, value } = await next;
      if (done === true) return;
      next = fetch();
      yield value;
    }
  } finally {
    await items.return?.();
  }
}
